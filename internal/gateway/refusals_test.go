package gateway

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Whoever is turned away is in the log with the line of the configuration that
// decided it.
func TestRefusalsAreLogged(t *testing.T) {
	ip := freeport.Loopback("127.0.0.54")
	s := newStage(t)
	port := freeport.New(t)
	at := hostPort(ip, port)
	var book testkit.Log
	startWith(t, &book, "\n"+s.realm("Basic", "")+"\n"+
		"<service><name>open</name><accept>ws://"+at+"/open</accept><type>echo</type>\n"+
		"<cross-site-constraint><allow-origin>http://good.example.com</allow-origin></cross-site-constraint></service>\n"+
		"<service><name>closed</name><accept>ws://"+at+"/closed</accept><type>echo</type>\n"+
		protected+"</service>\n")
	for _, c := range []struct {
		name, path string
		lines      []string
		status     int
		want       []string
	}{
		{"origin", "/open", with(upgradeHeaders, "Origin: http://evil.example.com"), 403,
			[]string{"level=WARN", "reason=\"pages of this origin", "origin=http://evil.example.com", "service=open", ".xml:4 ", "allow-origin"}},
		{"login", "/closed", with(upgradeHeaders, "Authorization: Basic "+token("eve")), 401,
			[]string{"level=WARN", "reason=\"wrong credentials", "service=closed", ".xml:6"}},
		{"nothing there, and the key of a session", "/nowhere/;e/db/KEY", upgradeHeaders, 404, []string{"level=INFO", "no service accepts", "uri=" + at + "/nowhere/;e/ "}},
		{"path", "/open/further", upgradeHeaders, 404, []string{"longer than the service's path", "connect to ws://" + at + "/open", ".xml:3"}},
		{"version", "/open", []string{"Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Version: 9", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="}, 426,
			[]string{"violates the protocol", "err=\"426 "}},
	} {
		before := len(book.String())
		if r := get(t, at, c.path, at, c.lines...); r.StatusCode != c.status {
			t.Errorf("%s: %s, want %d", c.name, r.Status, c.status)
		}
		eventually(t, c.name+" in the log", func() bool { return strings.Contains(book.String()[before:], "client refused") })
		for _, w := range c.want {
			if got := book.String()[before:]; !strings.Contains(got, w) {
				t.Errorf("%s: no %q in %s", c.name, w, got)
			}
		}
	}
	if r := get(t, at, "/closed", at, upgradeHeaders...); r.StatusCode != 401 || strings.Count(book.String(), "service=closed") != 1 {
		t.Errorf("%s; the question for a login is no refusal:\n%s", r.Status, &book)
	}
}

func TestRefusalsAreShort(t *testing.T) {
	ip := freeport.Loopback("127.0.0.57")
	at := freeport.At(t, ip)
	var book testkit.Log
	startWith(t, &book, "<service><name>echo</name><accept>ws://"+at+"/echo</accept><type>echo</type></service>")
	before := len(book.String())
	get(t, at, "/echo", at, with(upgradeHeaders, "Origin: http://"+strings.Repeat("x", 10000))...)
	eventually(t, "refusal in the log", func() bool { return strings.Contains(book.String()[before:], "client refused") })
	if n := len(book.String()) - before; n > 2000 {
		t.Errorf("a refused client writes %d bytes of log", n)
	}
}

// A flood of refusals is counted, not logged one by one.
func TestRefusalsAreCounted(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.55")
	const clients = 100
	at := freeport.At(t, ip)
	var book testkit.Log
	startWith(t, &book, "<service><name>echo</name><accept>ws://"+at+"/echo</accept><type>echo</type></service>")
	for range clients {
		get(t, at, "/nowhere", at, upgradeHeaders...)
	}
	others := regexp.MustCompile(`others=(\d+)`)
	logged := func() (lines, sum int) {
		lines = strings.Count(book.String(), "client refused")
		sum = lines
		for _, m := range others.FindAllStringSubmatch(book.String(), -1) {
			n, _ := strconv.Atoi(m[1])
			sum += n
		}
		return lines, sum
	}
	asked := clients
	eventually(t, "a line that counts the others", func() bool {
		get(t, at, "/nowhere", at, upgradeHeaders...)
		asked++
		_, sum := logged()
		return sum == asked
	})
	if !strings.Contains(book.String(), "see=\"kzfast refusals\"") {
		t.Error("the log does not say where all of them are listed")
	}
	if lines, _ := logged(); lines > asked/2 {
		t.Errorf("%d lines for %d clients", lines, asked)
	}
}

// A page has moved to another address. Operators learn from which, and at once of all places that keep it out:
// the balancer, and the service behind it.
func TestPageHasMoved(t *testing.T) {
	ip := freeport.Loopback("127.0.0.47")
	front, back := freeport.At(t, ip), freeport.At(t, ip)
	allowed := "<cross-site-constraint><allow-origin>http://app.example.com</allow-origin></cross-site-constraint>"
	g := start(t, fmt.Sprintf(`
<service><name>door</name><accept>ws://%[1]s/chat</accept><type>balancer</type>
%[3]s</service>
<service><name>chat</name><accept>ws://%[2]s/chat</accept><balance>ws://%[1]s/chat</balance><type>echo</type>
%[3]s</service>
<service><name>open</name><accept>ws://%[2]s/open</accept><balance>ws://%[1]s/chat</balance><type>echo</type>
<cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint></service>
`, front, back, allowed))
	come := func(page string) {
		t.Helper()
		if r := get(t, front, "/chat", front, with(upgradeHeaders, "Origin: "+page)...); r.StatusCode != 403 {
			t.Fatalf("%s: %s", page, r.Status)
		}
	}
	come("http://stranger.example.org")
	for range 3 {
		come("https://new.example.com")
	}
	found := g.wantTrouble(t, "origin_refused", "https://new.example.com:443 may not use service door: 3 clients",
		"<allow-origin>https://new.example.com:443</allow-origin>", "to service door (", ".xml:3)", "and to service chat (", ".xml:5)")
	if found.Lasts == 0 || found.Severity != api.Warning || strings.Contains(found.Text+found.Remedy, "stranger") || strings.Contains(found.Remedy, "open") {
		t.Errorf("got %+v", found)
	}
	for _, r := range g.report.Journal.Refusals() {
		if r.Origin == "" || !strings.Contains(r.Remedy, "service chat") {
			t.Errorf("in the journal: %+v", r)
		}
	}
	if list := g.refusals.Troubles(time.Now().Add(time.Minute + time.Second)); len(list) > 0 {
		t.Errorf("nobody has come for a minute: %+v", list)
	}
}

func TestRefusalNamesWhatIsWrongWithTheRequest(t *testing.T) {
	t.Parallel()
	const (
		bareLF  = "a line ends in LF without CR"
		chunked = "POST / HTTP/1.1\r\nHost: g\r\nTransfer-Encoding: chunked\r\n\r\n"
	)
	for name, tt := range map[string]struct{ request, want string }{
		"LF everywhere":      {"GET / HTTP/1.1\nHost: g\n\n", bareLF},
		"LF before":          {"\nGET / HTTP/1.1\r\nHost: g\r\n\r\n", bareLF},
		"LF behind a header": {"GET / HTTP/1.1\r\nHost: g\n\r\n", bareLF},
		"LF as blank line":   {"GET / HTTP/1.1\r\nHost: g\r\n\n", bareLF},
		"LF in chunks":       {chunked + "2\nok\n0\n\n", bareLF},
		"no Host":            {"GET / HTTP/1.1\r\n\r\n", "no Host header"},
		"two lengths":        {"GET / HTTP/1.1\r\nHost: g\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n", "several Content-Length headers"},
		"long trailers":      {chunked + "0\r\nSum: " + strings.Repeat("x", 20_000) + "\r\n\r\n", "trailers or chunk extensions over the limit of 8 KiB"},
	} {
		t.Run(name, func(t *testing.T) {
			at, back := freeport.At(t, "127.0.0.1"), rawBackEnd(t, func(_ *net.TCPConn, in *bufio.Reader, _ *http.Request) { io.Copy(io.Discard, in) })
			g := start(t, httpProxyAt("pages", "http://g/", back, "<accept-options><tcp.bind>"+at+"</tcp.bind></accept-options>"))
			c, in := dialRaw(t, at)
			io.WriteString(c, tt.request)
			if status, _ := in.ReadString('\n'); !strings.HasPrefix(status, "HTTP/1.1 400") {
				t.Errorf("got %q, want 400", status)
			}
			if got := g.report.Journal.Refusals(); len(got) != 1 || !strings.Contains(got[0].Reason, tt.want) {
				t.Errorf("refusals %+v, want one with %q", got, tt.want)
			}
		})
	}
}
