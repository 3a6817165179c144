package gateway

import (
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/check"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// TestPipes: services reach each other through pipes, and operators see by their names who came
// how.
func TestPipes(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.62")
	broker, port := freeport.At(t, ip), freeport.New(t)
	public := hostPort(ip, port)
	end := echoServer(t, broker)
	g := start(t, `
		<service><name>orders</name><accept>ws://`+public+`/orders</accept><connect>pipe://orders</connect><type>amqp.proxy</type></service>
		<service><name>broker</name><accept>pipe://orders</accept><accept>pipe://invoices</accept><connect>tcp://`+broker+`</connect><type>proxy</type>
			<properties><maximum.recovery.interval>1</maximum.recovery.interval></properties></service>
		<service><name>nobody</name><accept>ws://`+public+`/nobody</accept><connect>pipe://nobody</connect><type>proxy</type></service>`)
	c := mustEcho(t, ip, "ws://"+public+"/orders")
	big := strings.Repeat("0123456789abcdef", 7000)
	write(t, c, big)
	for got := 0; got < len(big); {
		got += len(read(t, c)) // a stream has no messages
	}
	g.wants(t, scraped{"listener_connections pipe://orders pipe": 1, "listener_connections pipe://invoices pipe": 0})
	var inside []api.Session
	if err := g.traffic.Each(t.Context(), admin.AllClients, func(rows []api.Session) bool {
		for _, s := range rows {
			if s.Service == "broker" {
				inside = append(inside, s)
			}
		}
		return true
	}); err != nil || len(inside) != 1 || inside[0].From() != "pipe://orders" {
		t.Errorf("sessions of the broker: %+v, %v", inside, err)
	}
	lost, err := dialAs(t, ip, "ws://"+public+"/nobody")
	if err != nil {
		t.Fatal(err)
	}
	if code := closed(t, lost); code != wsproto.CodeTryAgainLater {
		t.Errorf("a pipe at which nobody accepts ends with %d", code)
	}
	if s := g.services.Services()[2]; !strings.Contains(s.LastError, "refused") {
		t.Errorf("nobody's last error is %q", s.LastError)
	}

	// A pipe is closed while the back end behind it is gone.
	end()
	if code := closed(t, c); code != wsproto.CodeServiceRestart {
		t.Errorf("the end of the broker reaches the client as %d", code)
	}
	state := func() string { return g.services.Services()[1].State }
	if late, err := dialAs(t, ip, "ws://"+public+"/orders"); err == nil {
		closed(t, late) // its service notices now at the latest
	}
	eventually(t, "the broker's service is withdrawn", func() bool {
		g.availability.Lock() // the state changes before the pipe closes, both under this lock
		defer g.availability.Unlock()
		return state() == "withdrawn"
	})
	if late, err := dialAs(t, ip, "ws://"+public+"/orders"); err != nil || closed(t, late) != wsproto.CodeTryAgainLater {
		t.Errorf("somebody accepts at the pipe: %v", err)
	}
	echoServer(t, broker)
	eventually(t, "it is back", func() bool { return state() != "withdrawn" })
	mustEcho(t, ip, "ws://"+public+"/orders")
}

// TestTransports: a service is reached where its transport is, whatever its URI says.
func TestTransports(t *testing.T) {
	ip := freeport.Loopback("127.0.0.63")
	public, moved, raw := freeport.At(t, ip), freeport.At(t, ip), freeport.At(t, ip)
	log := new(testkit.Log)
	cfg := load(t, `
		<service><name>hidden</name><accept>ws://inside.example.com/echo</accept><type>echo</type>
			<accept-options><http.transport>pipe://inside</http.transport></accept-options></service>
		<service><name>redirect</name><accept>http://inside.example.com/</accept><type>http.redirect</type>
			<properties><location>http://`+public+`/landed</location><status-code>302</status-code></properties>
			<accept-options><http.transport>pipe://inside</http.transport></accept-options></service>
		<service><name>in</name><accept>ws://`+public+`/in</accept><connect>ws://inside.example.com/echo</connect><type>proxy</type>
			<connect-options><http.transport>pipe://inside</http.transport></connect-options></service>
		<service><name>web</name><accept>http://`+public+`/</accept><connect>http://inside.example.com/</connect><type>http.proxy</type>
			<connect-options><http.transport>pipe://inside</http.transport></connect-options></service>
		<service><name>landed</name><accept>http://`+public+`/landed</accept><accept>ws://`+public+`/landed</accept><type>echo</type></service>
		<service><name>follow</name><accept>http://`+public+`/follow/</accept><connect>http://inside.example.com/</connect><type>http.proxy</type>
			<connect-options><http.transport>pipe://inside</http.transport><http.maximum.redirects>1</http.maximum.redirects></connect-options></service>
		<service><name>followed</name><accept>ws://`+public+`/followed</accept><connect>ws://inside.example.com/elsewhere</connect><type>proxy</type>
			<connect-options><http.transport>pipe://inside</http.transport><http.maximum.redirects>1</http.maximum.redirects></connect-options></service>
		<service><name>moved</name><accept>http://`+public+`/moved/</accept><connect>http://far.example.com/</connect><type>http.proxy</type>
			<accept-options><http.transport>tcp://`+moved+`</http.transport></accept-options>
			<connect-options><http.transport>tcp://`+public+`</http.transport></connect-options></service>
		<service><name>raw</name><accept>tcp://any.example.com:1</accept><type>echo</type>
			<accept-options><tcp.transport>tcp://`+raw+`</tcp.transport></accept-options></service>`)
	g, err := New(cfg, Options{Logger: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	started := log.String()
	t.Cleanup(func() { stopGateway(t, g) })
	mustEcho(t, ip, "ws://"+public+"/in")
	for range 2 { // the second time over the same connection through the pipe
		if r := get(t, public, "/page", public); r.StatusCode != 302 || r.Header.Get("Location") != "http://"+public+"/landed" {
			t.Errorf("through a pipe: %v", r)
		}
	}
	if r := get(t, public, "/follow/", public); r.StatusCode != 200 { // a redirect leads elsewhere, not through the pipe again
		t.Errorf("a redirect behind a pipe: %v", r)
	}
	mustEcho(t, ip, "ws://"+public+"/followed")
	if r := ask(t, public, "GET", "/echo", public, upgradeHeaders...); r.StatusCode != 101 {
		t.Errorf("an upgrade through a pipe: %v", r)
	}
	if r := get(t, moved, "/moved/", public); r.StatusCode != 404 { // nobody has far.example.com, but somebody answers there
		t.Errorf("at a moved address: %v", r)
	}
	c, err := net.Dial("tcp", raw)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := io.WriteString(c, "hello"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, make([]byte, 5)); err != nil {
		t.Errorf("raw: %v", err)
	}
	if !strings.Contains(started, "ws://inside.example.com:80/echo @ pipe://inside") {
		t.Errorf("the start does not say where services are:\n%s", started)
	}
}

// TestVirtualHostsPage runs the configurations that docs/reverse-proxy.md shows for services
// that reach each other by pipes.
func TestVirtualHostsPage(t *testing.T) {
	ip := freeport.Loopback("127.0.0.66")
	page, err := os.ReadFile("../../docs/reverse-proxy.md")
	if err != nil {
		t.Fatal(err)
	}
	broker, public := freeport.At(t, ip), freeport.At(t, ip)
	echoServer(t, broker)
	_, text, _ := strings.Cut(string(page), "\n## Chain services with pipes\n")
	shown := shownXML.FindAllStringSubmatch(text, -1)
	for i, paths := range [][]string{{"/orders", "/invoices"}, {"/echo"}} {
		file := filepath.Join(t.TempDir(), "member.xml")
		page := strings.NewReplacer("gw.example.com:8001", public, "broker.example.com:5672", broker).Replace(shown[i][1])
		if err := os.WriteFile(file, []byte(page), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, faults := check.Load(file, conf.Options{})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		g, err := New(cfg, Options{Logger: testLogger(t)})
		if err != nil {
			t.Fatal(err)
		}
		if err := g.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			mustEcho(t, ip, "ws://"+public+path)
		}
		stopGateway(t, g)
	}
}

// TestClientBehindPipe: by the PROXY protocol a service knows who stands behind a pipe.
func TestClientBehindPipe(t *testing.T) {
	ip := freeport.Loopback("127.0.0.67")
	public := freeport.At(t, ip)
	g := start(t, `
		<service><name>front</name><accept>ws://`+public+`/</accept><connect>pipe://inside</connect><type>proxy</type>
			<connect-options><kz:proxy.protocol>enabled</kz:proxy.protocol></connect-options></service>
		<service><name>inside</name><accept>pipe://inside</accept><type>echo</type>
			<accept-options><kz:trusted.proxies>::/128</kz:trusted.proxies><kz:proxy.protocol>enabled</kz:proxy.protocol></accept-options></service>`)
	mustEcho(t, ip, "ws://"+public+"/")
	clients := make(map[string]string)
	if err := g.traffic.Each(t.Context(), admin.AllClients, func(rows []api.Session) bool {
		for _, s := range rows {
			clients[s.Service] = s.From()
		}
		return true
	}); err != nil || clients["inside"] == "" || clients["inside"] != clients["front"] {
		t.Errorf("clients %v, %v", clients, err)
	}
}

// A back end behind a pipe that sends us to another path of its own is found there again.
func TestRedirectedBehindPipe(t *testing.T) {
	ip := freeport.Loopback("127.0.0.72")
	public := freeport.At(t, ip)
	const (
		inside  = "<accept-options><http.transport>pipe://inside</http.transport></accept-options>"
		through = "<type>proxy</type><connect-options><http.maximum.redirects>1</http.maximum.redirects><http.transport>pipe://inside</http.transport></connect-options></service>"
	)
	start(t, `
		<service><name>first</name><accept>http://inside.invalid/first</accept><type>http.redirect</type>
			<properties><location>http://inside.invalid/echo</location><status-code>302</status-code></properties>`+inside+`</service>
		<service><name>echo</name><accept>http://inside.invalid/echo</accept><accept>ws://inside.invalid/echo</accept><type>echo</type>`+inside+`</service>
		<service><name>ws</name><accept>ws://`+public+`/ws</accept><connect>ws://inside.invalid/first</connect>`+through+`
		<service><name>http</name><accept>http://`+public+`/http</accept><connect>http://inside.invalid/first</connect>`+through)
	if r := get(t, public, "/http", public); r.StatusCode != 200 {
		t.Errorf("a request was answered %v", r)
	}
	echoes(t, mustEcho(t, ip, "ws://"+public+"/ws"), "hello")
}
