package gateway

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// staffRealm has the administrator ann and the user joe; FILE is their file.
const staffRealm = `<realm><name>staff</name><authentication><http-challenge-scheme>Application Basic</http-challenge-scheme>
	<login-modules><login-module><type>file</type><success>required</success><options><file>FILE</file></options></login-module></login-modules>
	</authentication></realm>`

func staffFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "staff.xml")
	if err := os.WriteFile(file, []byte(`<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
		<user><name>ann</name><password>ann-secret</password><role-name>ADMINISTRATOR</role-name></user>
		<user><name>joe</name><password>joe-secret</password><role-name>AUTHORIZED</role-name></user>
		<role><name>ADMINISTRATOR</name></role><role><name>AUTHORIZED</name></role></jaas-config>`), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// vendorCenter is how configurations of KAAZING Gateway have the Command Center.
const vendorCenter = `
	<service><name>commandcenter-directory</name><accept>http://127.0.0.1:PORT/commandcenter</accept><type>directory</type>
		<properties><directory>/commandcenter</directory><welcome-file>index.html</welcome-file></properties></service>
	<service><name>SNMP Management</name><accept>ws://127.0.0.1:PORT/snmp</accept><type>management.snmp</type><realm-name>staff</realm-name>
		<authorization-constraint><require-role>ADMINISTRATOR</require-role></authorization-constraint></service>
	<service><name>echo</name><accept>ws://127.0.0.1:PORT/echo</accept><type>echo</type></service>`

// An operator talks to the API below a URL, as the page does.
type operator struct {
	t    *testing.T
	base string
	http.Client
}

func newOperator(t *testing.T, base string, trusted *x509.CertPool) *operator {
	jar, _ := cookiejar.New(nil)
	o := &operator{t: t, base: base, Client: http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, ForceAttemptHTTP2: true}}}
	t.Cleanup(o.CloseIdleConnections)
	return o
}

func (o *operator) ask(method, path, body string, answer any, lines ...string) (status int) {
	o.t.Helper()
	r, err := http.NewRequestWithContext(o.t.Context(), method, o.base+path, strings.NewReader(body))
	if err != nil {
		o.t.Fatal(err)
	}
	r.Header.Set("X-Requested-With", "kzfast")
	for _, l := range lines {
		name, value, _ := strings.Cut(l, ": ")
		r.Header.Set(name, value)
	}
	res, err := o.Do(r)
	if err != nil {
		o.t.Fatal(err)
	}
	defer res.Body.Close()
	if answer != nil {
		if err := json.NewDecoder(res.Body).Decode(answer); err != nil {
			o.t.Errorf("%s: %v", path, err)
		}
	}
	return res.StatusCode
}

func (o *operator) login(name, password string) int {
	o.t.Helper()
	return o.ask("POST", "api/v1/login", fmt.Sprintf(`{"user":%q,"password":%q}`, name, password), nil)
}

func TestCommandCenterOfOldConfigurations(t *testing.T) {
	port := fmt.Sprint(freeport.New(t))
	body := strings.ReplaceAll(vendorCenter, "PORT", port) + "<security>" + strings.ReplaceAll(staffRealm, "FILE", staffFile(t)) + "</security>"
	g := run(t, load(t, body), testLogger(t))
	o := newOperator(t, "http://127.0.0.1:"+port+"/commandcenter/", nil)
	if code := o.ask("GET", "", "", nil); code != http.StatusOK {
		t.Errorf("the page: %d", code)
	}
	if code := o.ask("GET", "api/v1/cluster", "", nil); code != http.StatusUnauthorized {
		t.Errorf("without a login: %d", code)
	}
	for name, want := range map[string]int{"joe": http.StatusForbidden, "eve": http.StatusUnauthorized} {
		if code := o.login(name, name+"-secret"); code != want {
			t.Errorf("login of %s: %d", name, code)
		}
	}
	if code := o.login("ann", "ann-secret"); code != http.StatusOK {
		t.Fatalf("login: %d", code)
	}
	var c api.Cluster
	if o.ask("GET", "api/v1/cluster", "", &c); c.Sentence != "Connected to a single gateway." {
		t.Errorf("%+v", c)
	}

	// An envelope of KAAZING Gateway's emulation could carry headers that a foreign page may not send.
	inner := "GET /commandcenter/api/v1/cluster HTTP/1.1\r\nX-Requested-With: kzfast\r\nSec-Fetch-Site: same-origin\r\n\r\n"
	if code := o.ask("POST", "api/v1/cluster?.kct=application/x-message-http", inner, nil, "Content-Type: text/plain", "Sec-Fetch-Site: same-site"); code != http.StatusForbidden {
		t.Errorf("an envelope is opened: %d", code)
	}
	if code := o.ask("POST", "api/v1/services/echo/stop", "", nil); code == http.StatusForbidden || code == http.StatusUnauthorized {
		t.Errorf("the page itself may not stop a service: %d", code)
	}

	r, err := http.NewRequestWithContext(t.Context(), "GET", o.base+"api/v1/stream", nil)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := o.Do(r)
	if err != nil || stream.StatusCode != http.StatusOK {
		t.Fatalf("stream: %v, %v", stream, err)
	}
	defer stream.Body.Close()
	if _, err := stream.Body.Read(make([]byte, 1)); err != nil {
		t.Errorf("stream: %v", err)
	}
	if n := g.Sessions(); n != 0 {
		t.Errorf("an operator who looks on counts as %d sessions", n)
	}
}

// In a realm that has customers too, somebody may be called what an operator's role is called. His
// name opens neither the Command Center nor KAAZING Gateway's.
func TestNameIsNoRoleOfOperators(t *testing.T) {
	port, admin := freeport.New(t), freeport.New(t)
	users := filepath.Join(t.TempDir(), "users.xml")
	for defined, who := range map[string]string{"<role><name>ADMINISTRATOR</name></role>": "with the role", "": "without the role"} {
		if err := os.WriteFile(users, []byte(`<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">`+defined+
			`<user><name>ADMINISTRATOR</name><password>customer</password></user><user><name>support</name><password>customer</password></user></jaas-config>`), 0o600); err != nil {
			t.Fatal(err)
		}
		g, err := New(load(t, fmt.Sprintf("<kz:gateway><kz:admin.listen>127.0.0.1:%d</kz:admin.listen><kz:viewer.role>support</kz:viewer.role></kz:gateway>", admin)+
			strings.ReplaceAll(vendorCenter, "PORT", fmt.Sprint(port))+"<security>"+strings.ReplaceAll(staffRealm, "FILE", users)+"</security>"), Options{Logger: testLogger(t)})
		if err != nil {
			t.Fatal(err)
		}
		if err := g.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"ADMINISTRATOR", "support"} {
			if code := newOperator(t, fmt.Sprintf("http://127.0.0.1:%d/commandcenter/", admin), nil).login(name, "customer"); code != http.StatusForbidden {
				t.Errorf("%s: the Command Center answers %s with %d", who, name, code)
			}
		}
		_, err = vendorclient.Dial(t.Context(), fmt.Sprintf("ws://127.0.0.1:%d/snmp", port), vendorclient.Options{Challenge: vendorclient.Basic("ADMINISTRATOR", "customer")})
		if err == nil {
			t.Errorf("%s: KAAZING Gateway's Command Center lets the customer in", who)
		}
		stopGateway(t, g)
	}
}

// KAAZING Gateway's page, where a customer has kept it, is served as it was.
func TestCommandCenterOnDisk(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "conf", "member.xml")
	page := filepath.Join(dir, "web", "commandcenter", "index.html")
	port := fmt.Sprint(freeport.New(t))
	body := strings.ReplaceAll(vendorCenter, "PORT", port) + "<security>" + strings.ReplaceAll(staffRealm, "FILE", staffFile(t)) + "</security>"
	for name, text := range map[string]string{file: document(body), page: "the old page"} {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg, faults := check.Load(file, conf.Options{})
	if cfg == nil {
		t.Fatal(faults)
	}
	run(t, cfg, testLogger(t))
	if text := bodyOf(t, "127.0.0.1:"+port, "/commandcenter/"); text != "the old page" {
		t.Errorf("got %q", text)
	}
}

func bodyOf(t *testing.T, addr, path string) string {
	t.Helper()
	return body(t, get(t, addr, path, addr, "Connection: close"))
}

// An address of its own speaks TLS as soon as others reach it, and its login is the same.
func TestAdminAddress(t *testing.T) {
	dir := t.TempDir()
	store, authority, err := certs.Make(time.Now().AddDate(1, 0, 0), "localhost", "127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	pem := filepath.Join(dir, "gw.pem")
	if err := os.WriteFile(pem, store, 0o600); err != nil {
		t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	port, probe := freeport.New(t), freeport.New(t)
	g := start(t, fmt.Sprintf(`<kz:gateway><kz:admin.listen>%d</kz:admin.listen><kz:admin.realm>staff</kz:admin.realm><kz:viewer.role>*</kz:viewer.role>
		<kz:probe.listen>127.0.0.1:%d</kz:probe.listen><kz:probe.metrics>enabled</kz:probe.metrics></kz:gateway>
		<security><keystore><file>%s</file></keystore>%s</security>`, port, probe, pem, strings.ReplaceAll(staffRealm, "FILE", staffFile(t))))
	o := newOperator(t, fmt.Sprintf("https://127.0.0.1:%d/commandcenter/", port), trusted)
	if code := o.login("joe", "joe-secret"); code != http.StatusOK {
		t.Fatalf("login of a viewer: %d", code)
	}
	var me api.Operator
	if o.ask("GET", "api/v1/me", "", &me); me.Role != api.Viewer {
		t.Errorf("joe is %+v", me)
	}
	if code := o.ask("POST", "api/v1/members/self/drain", "", nil); code != http.StatusForbidden {
		t.Errorf("a viewer drains: %d", code)
	}

	at := fmt.Sprintf("127.0.0.1:%d", probe)
	for _, path := range []string{"/health", "/ready"} {
		if text := bodyOf(t, at, path); text != "ok\n" {
			t.Errorf("%s: %q", path, text)
		}
	}
	if text := bodyOf(t, at, "/metrics"); !strings.Contains(text, `gateway_management_requests_total{kind="ui",op="change",result="refused"} 1`) {
		t.Errorf("the viewer's attempt is not counted")
	}
	if err := g.steering().Drain(0, true); err != nil {
		t.Fatal(err)
	}
	if res := get(t, at, "/ready", at); res.StatusCode != http.StatusServiceUnavailable || body(t, res) != "the member is draining\n" {
		t.Errorf("ready while it drains: %d", res.StatusCode)
	}
}

// Whoever asks for the metrics and leaves before he has them costs one line of the log, which is not
// about operators.
func TestAbortedScrapes(t *testing.T) {
	at := fmt.Sprintf("127.0.0.1:%d", freeport.New(t))
	var book testkit.Log
	startWith(t, &book, "<kz:gateway><kz:probe.listen>"+at+"</kz:probe.listen><kz:probe.metrics>enabled</kz:probe.metrics></kz:gateway>")
	eventually(t, "a scrape fails", func() bool {
		for range 20 {
			c, err := net.Dial("tcp", at)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintf(c, "GET /metrics HTTP/1.1\r\nHost: %s\r\n\r\n", at)
			c.(*net.TCPConn).SetLinger(0)
			time.Sleep(time.Millisecond / 2)
			c.Close()
		}
		return strings.Contains(book.String(), "scrape failed")
	})
	if text := book.String(); strings.Count(text, "scrape failed") != 1 || strings.Contains(text, "component=audit") {
		t.Errorf("the log has\n%s", text)
	}
}

// A loop that hangs makes the member unhealthy, and questions about it do not pile up.
func TestHealthOfLoops(t *testing.T) {
	g := start(t, "<kz:gateway><kz:loops>1</kz:loops></kz:gateway>")
	c := &condition{tasks: g.tasks, panics: &g.panics, sessions: g.traffic.Sessions}
	if err := c.Alive(t.Context()); err != nil {
		t.Error(err)
	}
	hold := make(chan struct{})
	g.listeners.Workers[0].Loop.Post(func() { <-hold })
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 100 {
		if c.Alive(ended) == nil {
			t.Error("a loop that hangs is alive")
		}
	}
	close(hold)
	if err := c.Alive(t.Context()); err != nil {
		t.Errorf("after it went on: %v", err)
	}
}

// Browsers keep pages apart by scheme, host and port alone.
func TestCommandCenterBesideOtherPages(t *testing.T) {
	for _, shop := range []string{"", "<service><name>shop</name><accept>http://127.0.0.1:PORT/shop/</accept><connect>http://127.0.0.1:9/</connect><type>http.proxy</type></service>"} {
		body := shop + vendorCenter + "<security>" + strings.ReplaceAll(staffRealm, "FILE", staffFile(t)) + "</security>"
		var book testkit.Log
		startWith(t, &book, strings.ReplaceAll(body, "PORT", fmt.Sprint(freeport.New(t))))
		if warned := strings.Contains(book.String(), `level=WARN msg="command center beside other pages"`); warned != (shop != "") || warned != strings.Contains(book.String(), "services=shop ") {
			t.Errorf("warned: %v, with %q", warned, shop)
		}
	}
}
