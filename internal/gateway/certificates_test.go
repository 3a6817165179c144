package gateway

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// New clients see certificate files that were replaced; open connections stay.
func TestReplacedCertificateFiles(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.66")
	file := filepath.Join(t.TempDir(), "site.pem")
	renew := func() *tls.Config {
		t.Helper()
		store, authority, err := certs.Make(time.Now().AddDate(1, 0, 0), ip)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, store, 0o600); err != nil {
			t.Fatal(err)
		}
		c := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: ip}
		c.RootCAs.AppendCertsFromPEM(authority)
		return c
	}
	trust := renew()
	at := freeport.At(t, ip)
	start(t, `<security><kz:certificate xmlns:kz="urn:kzfast:config:1"><kz:file>`+file+`</kz:file></kz:certificate></security>`+
		"<service><name>echo</name><accept>ssl://"+at+"</accept><type>echo</type></service>")
	old, err := tls.Dial("tcp", at, trust)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	trust = renew()
	for end := time.Now().Add(patience); ; time.Sleep(5 * time.Millisecond) {
		c, err := tls.Dial("tcp", at, trust)
		if err == nil {
			c.Close()
			break
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
	got := make([]byte, 5)
	if _, err := old.Write([]byte("still")); err != nil {
		t.Fatal(err)
	}
	if _, err := old.Read(got); err != nil || string(got) != "still" {
		t.Errorf("open connection: %q, %v", got, err)
	}
}

// badStores are contents of a key store for host that no client could use.
func badStores(host string) map[string][]byte {
	good, old := testkit.NewIdentity(host), testkit.IdentityUntil(time.Now().AddDate(0, 0, -1), host)
	cert, key, _ := bytes.Cut(good.PEM, []byte("-----BEGIN PRIVATE"))
	return map[string][]byte{
		"the certificate for " + host + " expired on": old.PEM,
		"no certificate for " + host:                  testkit.NewIdentity("other.example.com").PEM,
		"private key without a certificate":           append([]byte("-----BEGIN PRIVATE"), key...),
		"it has no private key":                       cert,
		"the file ends within the CERTIFICATE":        good.PEM[:len(good.PEM)/2],
	}
}

// Each fault of a key store is told with its place, by a check and at the start. Only with
// an expired certificate a gateway starts.
func TestBadStores(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.67")
	file := filepath.Join(t.TempDir(), "store.pem")
	config := writeConfig(t, "\n<security><keystore><type>PEM</type><file>"+file+"</file></keystore></security>\n"+echoAt("echo", "wss://"+hostPort(ip, 8443)+"/echo", ""))
	for want, content := range badStores(ip) {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		found := check.Files([]string{config}, conf.Options{}, true)
		if text := found.String(); !found.Failed() || !strings.Contains(text, want) || !strings.HasPrefix(text, config+":") {
			t.Errorf("check: %q, want %q", text, want)
		}
		cfg, _ := check.Load(config, conf.Options{})
		var log testkit.Log
		g, err := New(cfg, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if strings.Contains(want, "expired") {
			if err != nil || !strings.Contains(log.String(), `msg="certificate expired"`) || !strings.Contains(log.String(), config+":2:") {
				t.Errorf("start with an expired certificate: %v, %s", err, log.String())
			}
			g.stores.Close()
		} else if err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), config+":") {
			t.Errorf("start: %v, want %q", err, want)
		}
	}
}

// A store that becomes unusable does no harm: the log says why it is refused, and new
// clients get the certificate that they got before.
func TestBadStoreAtRunTime(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.67")
	id := testkit.NewIdentity(ip)
	keys := store(t, "keystore", id)
	_, file, _ := strings.Cut(keys, "<file>")
	file, _, _ = strings.Cut(file, "<")
	at := freeport.At(t, ip)
	book := new(testkit.Log)
	startWith(t, book, "<security>"+keys+"</security>"+echoAt("echo", "wss://"+at+"/echo", ""))
	for want, content := range badStores(ip) {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		eventually(t, want, func() bool { return strings.Contains(book.String(), want) })
		mustEcho(t, ip, "wss://"+at+"/echo", overTLS(trusting(id)))
	}
	if n := strings.Count(book.String(), "the old ones stay in use"); n != len(badStores(ip)) {
		t.Errorf("%d changes are refused:\n%s", n, book)
	}
}

func TestListCertificates(t *testing.T) {
	t.Parallel()
	accept := func(host string) *conf.Accept {
		return &conf.Accept{URI: conf.URI{Scheme: "wss", Host: host, Port: 443, Path: "/"}, TLS: true}
	}
	cfg := &conf.Config{
		Services:   []*conf.Service{{Accepts: []*conf.Accept{accept("www.example.com"), accept("example.org")}}},
		KeyStore:   &conf.Store{File: "../certs/testdata/store.jks", PasswordFile: "../../conf/testdata/legacy/keystore.pw", Present: true, Pos: conf.Pos{File: "m.xml", Line: 3, Col: 5}},
		TrustStore: &conf.Store{File: "../certs/testdata/trust.jks", Present: true},
	}
	if _, err := check.ListCertificates(cfg); err == nil || !strings.HasPrefix(err.Error(), "m.xml:3:5: ") || !strings.Contains(err.Error(), "password is wrong") {
		t.Errorf("wrong password: %v", err)
	}
	cfg.KeyStore.PasswordFile = "../certs/testdata/store.pw"
	text, err := check.ListCertificates(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"wss://www.example.com:443/  *.example.com ", "wss://example.org:443/      none is for this host", "any, by name                a.example.com ", "CN=a.example.com",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

// A store that is not what its <type> says is read as what it is, and that is said.
func TestStoreOfAnotherType(t *testing.T) {
	ip := freeport.Loopback("127.0.0.127")
	at := freeport.At(t, ip)
	file := writeConfig(t, "\n<security>"+strings.Replace(store(t, "keystore", testkit.NewIdentity(ip)), "PEM", "JKS", 1)+"</security>"+echoAt("echo", "wss://"+at+"/echo", ""))
	const want = "is declared as JKS but is read as PEM"
	faults := check.Files([]string{file}, conf.Options{}, false)
	if len(faults) != 1 || faults[0].Rule != "T-4" || faults.Failed() || faults[0].Line != 2 || !strings.Contains(faults[0].Text, want) {
		t.Errorf("check: %v", faults)
	}
	cfg, _ := check.Load(file, conf.Options{})
	var book testkit.Log
	g, err := New(cfg, Options{Logger: slog.New(slog.NewTextHandler(&book, nil))})
	if err != nil {
		t.Fatal(err)
	}
	stopGateway(t, g)
	if got := book.String(); !strings.Contains(got, want) || !strings.Contains(got, "config="+file+":2") {
		t.Errorf("log: %s", got)
	}
}

// An expired certificate keeps no gateway from starting, but is found by a check.
func TestCheckFindsExpiredCertificate(t *testing.T) {
	ip := freeport.Loopback("127.0.0.128")
	id := testkit.IdentityUntil(time.Now().AddDate(0, 0, -1), ip)
	file := writeConfig(t, "\n<security>"+store(t, "keystore", id)+"</security>"+echoAt("echo", "wss://"+hostPort(ip, 8443)+"/echo", ""))
	faults := check.Files([]string{file}, conf.Options{}, false)
	if len(faults) != 1 || !faults.Failed() || faults[0].Line != 2 || !strings.Contains(faults[0].Text, "expired") {
		t.Errorf("check: %v", faults)
	}
}

// A check names each part of a certificate file that a gateway does not use, and the gateway says it at its start and to the
// doctor.
func TestPartsThatAreNotUsed(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.129")
	id := testkit.NewIdentity(ip)
	id.PEM = append(id.PEM, "-----BEGIN X509 CRL-----\nMAA=\n-----END X509 CRL-----\n"...)
	at := freeport.At(t, ip)
	body := "<security>" + store(t, "keystore", id) + "</security>" + echoAt("echo", "wss://"+at+"/echo", "")
	const want = "a X509 CRL is not used here"
	if found := check.Files([]string{writeConfig(t, body)}, conf.Options{}, false); len(found) != 1 || found.Failed() || !strings.Contains(found[0].Text, want) {
		t.Errorf("check: %v", found)
	}
	book := new(testkit.Log)
	g := startWith(t, book, body)
	if found := g.stores.Check(t.Context()); len(found) != 1 || !strings.Contains(found[0].Text, want) || !strings.Contains(book.String(), want) {
		t.Errorf("doctor: %v, log:\n%s", found, book)
	}
}

// A certificate file that cannot be read any more, and a certificate that is not valid yet, raise alarms.
func TestAlarmsForCertificates(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.130")
	id := testkit.NewIdentity(ip)
	keys := store(t, "keystore", id)
	_, file, _ := strings.Cut(keys, "<file>")
	file, _, _ = strings.Cut(file, "<")
	g := start(t, "<security>"+keys+"</security>"+echoAt("echo", "wss://"+freeport.At(t, ip)+"/echo", ""))
	if list := g.stores.Troubles(time.Now()); list != nil {
		t.Errorf("nothing is wrong: %v", list)
	}
	if err := os.WriteFile(file, []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "an alarm", func() bool {
		list := g.stores.Troubles(time.Now())
		return len(list) == 1 && list[0].Name == "certificate_refused" && strings.Contains(list[0].Text, file)
	})
	if err := os.WriteFile(file, testkit.IdentityUntil(time.Now().AddDate(2, 0, 0).Add(time.Hour), ip).PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the new certificate with what is wrong", func() bool {
		shown := g.stores.View("")
		return len(shown) == 2 && shown[0].Severity == api.Warning && strings.Contains(shown[0].Fault, "not valid before") && strings.Contains(shown[0].Fault, "the previous certificate") && shown[1].Fault == ""
	})
}

// A reload is refused that would cut clients off, since the new process would not have the certificate that is still good.
func TestReloadWithCertificateOfTomorrow(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.131")
	good, early := testkit.NewIdentity(ip), testkit.IdentityUntil(time.Now().AddDate(2, 0, 1), ip)
	with := func(id *testkit.Identity) *Gateway {
		return start(t, "<security>"+store(t, "keystore", id)+"</security>"+echoAt("echo", "wss://"+freeport.At(t, ip)+"/echo", ""))
	}
	now := with(good)
	if err := now.forDryRun().CheckCertificates(with(early).forDryRun().Plan()); err == nil || !strings.Contains(err.Error(), "the certificate for "+ip+" is not valid before") {
		t.Errorf("%v", err)
	}
	if err := now.forDryRun().CheckCertificates(now.forDryRun().Plan()); err != nil {
		t.Error(err)
	}
	if err := with(early).forDryRun().CheckCertificates(with(early).forDryRun().Plan()); err != nil {
		t.Errorf("nothing gets worse: %v", err)
	}
}
