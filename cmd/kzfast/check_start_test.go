//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

func serviceXML(name, kind, accept, more string) string {
	return fmt.Sprintf("<service><name>%s</name><accept>%s</accept><type>%s</type>%s</service>", name, accept, kind, more)
}

func propertiesXML(kind, properties string) string {
	return serviceXML("a", kind, "http://127.0.0.1:PORT/", "<properties>"+properties+"</properties>")
}

func echoXML(name, accept string) string { return serviceXML(name, "echo", accept, "") }

func gatewayXML(option, value string) string {
	return fmt.Sprintf("<kz:gateway><kz:loops>1</kz:loops><%s>%s</%[1]s></kz:gateway>", option, value)
}

func ldapXML(filter string) string {
	return `<security><realm><name>r</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module>
<type>ldap</type><success>required</success><options><userProvider>ldap://127.0.0.1:OTHER/dc=x</userProvider><userFilter>` + filter + `</userFilter></options>
</login-module></login-modules></authentication></realm></security>`
}

// A verdict is what check and a start make of a configuration.
type verdict int

const (
	starts        verdict = iota // with a warning, if the case names one
	failsHere                    // a warning, and an error with --resolve
	failsAnywhere                // an error
)

func TestCheckAgreesWithTheStart(t *testing.T) {
	t.Parallel()
	const (
		keystore  = "<security><keystore><file>localhost.pem</file></keystore></security>"
		cluster   = "<cluster><name>c</name><accept>tcp://127.0.0.1:PORT</accept><connect>tcp://127.0.0.1:PORT</connect></cluster>"
		protected = "<realm-name>r</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"
	)
	echo := echoXML("a", "ws://127.0.0.1:PORT/")
	socket := filepath.Join(t.TempDir(), "log")
	if err := syscall.Mknod(socket, syscall.S_IFSOCK|0o600, 0); err != nil {
		t.Fatal(err)
	}
	home := newShell(t)
	home.expect(0, "", "certs", "--make", "localhost", "127.0.0.1")
	for name, tt := range map[string]struct {
		body    string
		verdict verdict
		says    string
	}{
		"sound":                {echo + gatewayXML("kz:probe.listen", "127.0.0.1:OTHER"), starts, ""},
		"one address twice":    {echo + echoXML("b", "ws://localhost:PORT/b"), starts, ""},
		"UDP beside probes":    {echoXML("a", "udp://127.0.0.1:PORT") + gatewayXML("kz:probe.listen", "127.0.0.1:PORT"), starts, ""},
		"missing directory":    {propertiesXML("directory", "<directory>file://DIR/none</directory>"), starts, ""},
		"redirect to 0.0.0.0":  {propertiesXML("http.redirect", "<location>https://0.0.0.0/</location>"), starts, "sends clients to 0.0.0.0"},
		"redirect to [::]":     {propertiesXML("http.redirect", "<location>https://[::]:8443/</location>"), starts, "sends clients to ::"},
		"unused LDAP filter":   {echo + ldapXML("(uid={USERNAME}"), starts, "<userFilter> is not valid"},
		"file as directory":    {propertiesXML("directory", "<directory>file://DIR/localhost.pem</directory>"), failsAnywhere, "is not a directory"},
		"directory below file": {propertiesXML("directory", "<directory>file://DIR/localhost.pem/x</directory>"), failsAnywhere, "is not a directory"},
		"file as bridge":       {echo + gatewayXML("kz:bridge.directory", "DIR/localhost.pem"), failsAnywhere, "is not a directory"},
		"file as storage": {serviceXML("a", "echo", "wss://gw.example.test/", "<accept-options><wss.bind>127.0.0.1:PORT</wss.bind></accept-options>") +
			"<security><kz:acme><kz:directory>https://127.0.0.1:OTHER/</kz:directory><kz:storage>DIR/localhost.pem</kz:storage></kz:acme></security>", failsAnywhere, "is not a directory"},
		"empty pattern": {propertiesXML("directory", "<directory>file://DIR/none</directory><location><patterns>/</patterns><cache-control>no-store</cache-control></location>"),
			failsAnywhere, "names no file"},
		"space in location":     {propertiesXML("http.redirect", "<location>https://h/a b</location>"), failsAnywhere, "is not a URI"},
		"quoted cache-control":  {propertiesXML("http.redirect", "<location>/</location><cache-control>“no-store”</cache-control>"), failsAnywhere, "is not a header value"},
		"LDAP filter":           {serviceXML("a", "echo", "ws://127.0.0.1:PORT/", protected) + ldapXML("(uid={USERNAME}"), failsAnywhere, "<userFilter> is not valid"},
		"ssl beside https":      {echoXML("a", "ssl://127.0.0.1:PORT") + echoXML("b", "https://localhost:PORT/") + keystore, failsAnywhere, "raw ssl needs the whole port"},
		"TLS beside plain":      {echo + echoXML("b", "wss://localhost:PORT/") + keystore, failsAnywhere, "plain traffic and the other TLS"},
		"raw twice":             {echoXML("a", "tcp://127.0.0.1:PORT") + echoXML("b", "tcp://localhost:PORT"), failsAnywhere, "raw tcp needs the whole port"},
		"probes on an accept":   {echo + gatewayXML("kz:probe.listen", "localhost:PORT"), failsAnywhere, "both need port"},
		"probes on any address": {echo + gatewayXML("kz:probe.listen", "PORT"), failsAnywhere, "both need port"},
		"cluster on an accept":  {echo + cluster, failsAnywhere, "both need port"},
		"cluster on UDP":        {echoXML("a", "udp://127.0.0.1:PORT") + cluster, failsAnywhere, "both need port"},
		"cluster on probes":     {echoXML("a", "ws://127.0.0.1:OTHER/") + cluster + gatewayXML("kz:probe.listen", "127.0.0.1:PORT"), failsAnywhere, "both need port"},
		"interface beside host": {echo + echoXML("b", "tcp://@lo:PORT"), failsHere, "raw tcp needs the whole port"},
		"interface of probes":   {echo + gatewayXML("kz:probe.listen", "@nope0:OTHER"), failsHere, "does not exist"},
		"missing bridge":        {echo + gatewayXML("kz:bridge.directory", "DIR/none"), failsHere, "the gateway would not start"},
		"log in no directory":   {echo + gatewayXML("kz:access.log", "DIR/none/access.log"), failsHere, "does not exist"},
		"socket as log":         {echo + gatewayXML("kz:access.log", socket), failsHere, "to reach syslog"},
		"directory as log":      {echo + gatewayXML("kz:access.log", "DIR"), failsHere, "is a directory"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			port := func() string { return strings.TrimPrefix(freeport.At(t, "127.0.0.1"), "127.0.0.1:") }
			s := newShell(t)
			body := strings.NewReplacer("PORT", port(), "OTHER", port(), "DIR", home.dir, ">localhost.pem", ">"+home.dir+"/localhost.pem").Replace(tt.body)
			file := writeConfigurationXML(t, s.dir, body)
			out, err := runCheck(file)
			_, errHere := runCheck("--resolve", file)
			if (err != nil) != (tt.verdict == failsAnywhere) || (errHere != nil) != (tt.verdict != starts) || !strings.Contains(out, tt.says) {
				t.Errorf("check: %v, and with --resolve: %v; want %q in\n%s", err, errHere, tt.says, out)
			}
			if tt.verdict == starts {
				s.start("", "run", "--config", file)
			} else {
				s.expect(exitFailed, "Gateway failed to launch", "run", "--config", file)
			}
		})
	}
}

func TestResolvePredictsTheWarningsOfTheStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for want, body := range map[string]string{
		"none does not exist": propertiesXML("directory", "<directory>file://"+dir+"/none</directory>"),
		"no admin socket":     echoXML("a", "ws://127.0.0.1:PORT/") + gatewayXML("kz:admin.socket", "/"+strings.Repeat("s", 120)),
	} {
		file := writeConfigurationXML(t, dir, strings.ReplaceAll(body, "PORT", "8000"))
		if out, err := runCheck("--resolve", file); err != nil || !strings.Contains(out, want) || !strings.Contains(out, " 1 warning(s)") {
			t.Errorf("with --resolve: %v; want %q in\n%s", err, want, out)
		}
		if out, err := runCheck(file); err != nil || !strings.Contains(out, " 0 warning(s)") {
			t.Errorf("without --resolve: %v\n%s", err, out)
		}
	}
}

func writeConfigurationXML(t *testing.T, dir, body string) string {
	file := filepath.Join(dir, "member.xml")
	if err := os.WriteFile(file, []byte("<gateway-config>"+body+"</gateway-config>"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestCheckCreatesNoStorageForCertificates(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := writeConfigurationXML(t, dir, serviceXML("a", "echo", "wss://app.example.com/", "<accept-options><wss.bind>127.0.0.1:443</wss.bind></accept-options>")+"<security><kz:acme/></security>")
	if out, err := runCheck("--resolve", file); err != nil || !strings.Contains(out, "0 error(s), 0 warning(s)") {
		t.Errorf("%v: %s", err, out)
	}
	if _, err := os.Stat(filepath.Join(dir, "acme")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the storage: %v", err)
	}
}
