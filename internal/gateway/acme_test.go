package gateway

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// nowhere is an authority that cannot be reached.
const nowhere = "https://127.0.0.1:1/directory"

func accepting(uris ...string) string {
	return "<service><name>echo</name><accept>" + strings.Join(uris, "</accept><accept>") + "</accept><type>echo</type>" +
		"<accept-options><wss.bind>127.0.0.1:8443</wss.bind><ws.bind>127.0.0.1:8080</ws.bind></accept-options></service>"
}

// Certificates are obtained for the hosts that have none. What no authority gives is an
// error with its place and a remedy, from kzfast check and at the start.
func TestObtaining(t *testing.T) {
	t.Parallel()
	keys := store(t, "keystore", testkit.NewIdentity("a.example.com"))
	for _, test := range []struct {
		name, config string
		hosts        []string
		http, tls    bool
		fault        string
	}{
		{name: "all", config: "<kz:acme/>" + accepting("wss://a.example.com/", "wss://b.example.com/", "wss://b.example.com/x", "ws://c.example.com:8080/"),
			hosts: []string{"a.example.com", "b.example.com"}, tls: true},
		{name: "but those with a certificate", config: keys + "<kz:acme/>" + accepting("wss://a.example.com/", "wss://b.example.com/", "ws://b.example.com/"),
			hosts: []string{"b.example.com"}, tls: true, http: true},
		{name: "HTTP alone", config: "<kz:acme/>" + accepting("wss://a.example.com:8443/", "ws://a.example.com/"), hosts: []string{"a.example.com"}, http: true},
		{name: "none", config: keys + "<kz:acme/>" + accepting("wss://a.example.com:8443/")},
		{name: "no port", config: "<kz:acme/>" + accepting("wss://a.example.com:8443/"),
			fault: "[T-6] error: no certificate can be obtained for a.example.com: the CA validates on port 443 or 80"},
		{name: "localhost", config: "<kz:acme/>" + accepting("wss://localhost/"),
			fault: "[T-6] error: accept wss://localhost:443/: no certificate can be obtained for localhost"},
		{name: "address", config: "<kz:acme/>" + accepting("wss://127.0.0.1/"), fault: "it is an address"},
		{name: "no public name", config: "<kz:acme/>" + accepting("wss://gw.internal/"), fault: "it is not a public name"},
		{name: "no CA file", config: "<kz:acme><kz:ca-file>none.PEM</kz:ca-file></kz:acme>" + accepting("wss://a.example.com/"), fault: "[T-2] error: <kz:ca-file>"},
	} {
		t.Run(test.name, func(t *testing.T) {
			end := strings.Index(test.config, "<service>")
			body := test.config[end:] + "<security>" + test.config[:end] + "</security>"
			cfg := load(t, body)
			g, err := New(cfg, Options{})
			if test.fault != "" {
				if err == nil || !strings.Contains(err.Error(), test.fault) || !strings.HasPrefix(err.Error(), cfg.File+":1:") {
					t.Errorf("start: %v, want %q", err, test.fault)
				}
				if got := check.Files([]string{cfg.File}, conf.Options{}, false).String(); !strings.Contains(got, test.fault) {
					t.Errorf("check: %s, want %q", got, test.fault)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer stopGateway(t, g)
			if o := g.listeners.Obtained; !slices.Equal(o.Hosts, test.hosts) || o.HTTP != test.http || o.TLS != test.tls {
				t.Errorf("hosts %q, HTTP %v, TLS %v", o.Hosts, o.HTTP, o.TLS)
			}
		})
	}
}

// A gateway whose authority cannot be reached starts and answers for other members, in
// front of all routes and on every kind of accept; clients notice nothing of it.
func TestAuthorityAsks(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.67")
	plain, secure, raw := freeport.New(t), freeport.New(t), freeport.New(t)
	pages, log := t.TempDir(), new(testkit.Log)
	g := startWith(t, log, fmt.Sprintf(`<service><name>pages</name><accept>http://gw.example.com/</accept><type>directory</type>
	<properties><directory>file://%s</directory></properties><accept-options><http.bind>%s</http.bind></accept-options></service>
<service><name>echo</name><accept>wss://gw.example.com/</accept><type>echo</type><accept-options><wss.bind>%s</wss.bind></accept-options></service>
<service><name>raw</name><accept>ssl://gw.example.com:%d</accept><type>echo</type><accept-options><ssl.bind>%[5]s</ssl.bind></accept-options></service>
<security><kz:acme><kz:directory>%[6]s</kz:directory></kz:acme></security>`, pages, hostPort(ip, plain), hostPort(ip, secure), raw, hostPort(ip, raw), nowhere))
	eventually(t, "a line about the missing certificate", func() bool { return strings.Contains(log.String(), "no certificate yet") })

	get := func(path string) (status int, content string) {
		t.Helper()
		r := testkit.Must(http.NewRequest("GET", "http://"+hostPort(ip, plain)+path, nil))
		r.Host = "gw.example.com"
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		if err != nil {
			t.Fatal(err)
		}
		return a.StatusCode, string(text)
	}
	shake := func(port int, protocols ...string) (tls.ConnectionState, error) {
		c, err := tls.Dial("tcp", hostPort(ip, port), &tls.Config{ServerName: "gw.example.com", NextProtos: protocols, InsecureSkipVerify: true})
		if err != nil {
			return tls.ConnectionState{}, err
		}
		defer c.Close()
		return c.ConnectionState(), nil
	}
	const path = "/.well-known/acme-challenge/token"
	if status, _ := get(path); status != 404 {
		t.Errorf("%d without an open challenge, want that of the service", status)
	}
	if err := g.acme.Hear("other", []byte(`{"open": [{"host": "gw.example.com", "key": "token.print"}]}`)); err != nil {
		t.Fatal(err)
	}
	if status, content := get(path); status != 200 || content != "token.print" {
		t.Errorf("%d %q", status, content)
	}
	if status, _ := get("/.well-known/acme-challenge/other"); status != 404 {
		t.Errorf("%d for a token that is not open", status)
	}
	for _, port := range []int{secure, raw} {
		s, err := shake(port, acme.Protocol)
		if err != nil || s.NegotiatedProtocol != acme.Protocol || !slices.Equal(s.PeerCertificates[0].DNSNames, []string{"gw.example.com"}) {
			t.Errorf("handshake of the authority: %q, %v", s.NegotiatedProtocol, err)
		}
		if _, err := shake(port); err == nil {
			t.Error("a client was let in without a certificate")
		}
	}
	eventually(t, "the reason why clients are refused", func() bool {
		return strings.Contains(log.String(), `there is no certificate for \"gw.example.com\"`)
	})

	// A certificate that arrives is used without a restart, and listed.
	list := func() string { return testkit.Must(check.ListCertificates(g.cfg)) }
	if got := list(); !strings.Contains(got, "none yet, to be obtained from "+nowhere) {
		t.Errorf("list without a certificate:\n%s", got)
	}
	pair, _, err := certs.Make(time.Now().AddDate(0, 3, 0), "gw.example.com")
	if err != nil {
		t.Fatal(err)
	}
	file, key := g.listeners.Obtained.Files("gw.example.com")
	cut := bytes.Index(pair, []byte("-----BEGIN PRIVATE KEY"))
	if err := errors.Join(os.WriteFile(key, pair[cut:], 0o600), os.WriteFile(file, pair[:cut], 0o600)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "a handshake with the new certificate", func() bool {
		_, err := shake(secure, "http/1.1")
		return err == nil
	})
	if got := list(); strings.Contains(got, "none yet") || strings.Count(got, " days") != 2 {
		t.Errorf("list with a certificate:\n%s", got)
	}
	if in, err := filepath.Rel(filepath.Join(g.cfg.Dir, "acme"), file); err != nil || strings.HasPrefix(in, "..") {
		t.Errorf("certificates are in %s", file)
	}
}

func TestChallengeIsAnsweredBesideARedirectToHTTPS(t *testing.T) {
	t.Parallel()
	plain, secure := freeport.At(t, "127.0.0.1"), freeport.At(t, "127.0.0.1")
	g := start(t, fmt.Sprintf(`<service><name>redirect</name><accept>http://gw.example.com/</accept><type>http.redirect</type>
	<properties><location>https://gw.example.com/</location><kz:keep.path>on</kz:keep.path></properties><accept-options><http.bind>%s</http.bind></accept-options></service>
<service><name>echo</name><accept>wss://gw.example.com/</accept><type>echo</type><accept-options><wss.bind>%s</wss.bind></accept-options></service>
<security><kz:acme><kz:directory>%s</kz:directory></kz:acme></security>`, plain, secure, nowhere))
	if err := g.acme.Hear("other", []byte(`{"open": [{"host": "gw.example.com", "key": "token.print"}]}`)); err != nil {
		t.Fatal(err)
	}
	if r := get(t, plain, "/.well-known/acme-challenge/token", "gw.example.com"); r.StatusCode != http.StatusOK {
		t.Errorf("the challenge: %s", r.Status)
	}
	for target, want := range map[string]string{"/a?b": "/a?b", "//other.test/": "//other.test/", `/\other.test`: "/%5Cother.test", "/%2Fother.test": "/%2Fother.test"} {
		if r := get(t, plain, target, "gw.example.com"); r.StatusCode != http.StatusPermanentRedirect || r.Header.Get("Location") != "https://gw.example.com"+want {
			t.Errorf("%s: %s to %s", target, r.Status, r.Header.Get("Location"))
		}
	}
}

// Whoever can tell of a challenge can get a certificate for our hosts: members of a
// cluster that strangers can join are not believed.
func TestChallengesOfStrangers(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.68")
	for settings, believed := range map[string]bool{"": true, "<kz:advertise>10.0.0.9</kz:advertise>": false, "<kz:advertise>10.0.0.9</kz:advertise><kz:insecure>enabled</kz:insecure>": false} {
		log := new(testkit.Log)
		g := startWith(t, log, fmt.Sprintf(`<cluster><name>c</name><accept>tcp://%s</accept><connect>tcp://%s</connect>%s</cluster>
<service><name>echo</name><accept>wss://gw.example.com/</accept><type>echo</type><accept-options><wss.bind>%s</wss.bind></accept-options></service>
<security><kz:acme><kz:directory>%s</kz:directory></kz:acme></security>`,
			freeport.At(t, ip), freeport.At(t, ip), settings, freeport.At(t, ip), nowhere))
		g.members.HearChallenges("other", []byte(`{"open": [{"host": "gw.example.com", "key": "token.print"}]}`))
		if got := g.acme.Answer([]byte("/.well-known/acme-challenge/token")); (got != nil) != believed {
			t.Errorf("%q: answer %q", settings, got)
		}
		if warned := strings.Contains(log.String(), "strangers can join the cluster"); warned == believed {
			t.Errorf("%q: warned %v", settings, warned)
		}
	}
}

// A folder on a network may never answer. The gateway stops all the same, and says why that
// took its time.
func TestStopWithSilentFolder(t *testing.T) {
	t.Parallel()
	testkit.Slow(t)
	ip := freeport.Loopback("127.0.0.69")
	cfg := load(t, fmt.Sprintf(`<service><name>echo</name><accept>wss://gw.example.com/</accept><type>echo</type><accept-options><wss.bind>%s</wss.bind></accept-options></service>
<security><kz:acme><kz:directory>%s</kz:directory></kz:acme></security>`, freeport.At(t, ip), nowhere))
	g, err := New(cfg, Options{Logger: testLogger(t)})
	if err != nil {
		t.Fatal(err)
	}
	_, silent := g.listeners.Obtained.Files("gw.example.com")
	if err := syscall.Mkfifo(silent, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	var writer *os.File
	eventually(t, "the folder is read", func() bool {
		writer, err = os.OpenFile(silent, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		return err == nil
	})
	defer func() {
		writer.Close()
		eventually(t, "nothing uses the folder any more", func() bool {
			stacks := make([]byte, 1<<20)
			return !bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("acme.(*Manager).Close"))
		})
	}()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	stopped := make(chan error, 1)
	go func() { stopped <- g.Stop(ctx) }()
	select {
	case err := <-stopped:
		if err == nil || !strings.Contains(err.Error(), "the certificate directory is not responding") {
			t.Errorf("stop: %v", err)
		}
	case <-time.After(patience):
		t.Error("the gateway does not stop")
	}
}
