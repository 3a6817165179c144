package rulestest

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A cookiePath is one way from a client to a backend on which the gateway sets its own sticky cookie.
type cookiePath struct {
	name, kind, accept, connect string // accept and connect are schemes
	isSocket                    bool
	properties, connectOptions  string
}

var (
	forwardsRequest = element("kz:connect.request", "client")
	ownsRequest     = element("kz:connect.request", "own")

	pagePath   = cookiePath{"request", "http.proxy", "http", "http", false, "", ""}
	socketPath = cookiePath{"proxy", "proxy", "ws", "ws", true, "", forwardsRequest}
	tcpPath    = cookiePath{"proxy-tcp", "proxy", "ws", "tcp", true, "", ""}
	ownPath    = cookiePath{"proxy-own", "proxy", "ws", "ws", true, "", ownsRequest}

	cookiePaths = []cookiePath{
		pagePath, socketPath, tcpPath, ownPath,
		{"upgrade", "http.proxy", "http", "http", true, "", ""},
		{"upgrade-grace", "http.proxy", "http", "http", true, socketModes[1].properties, ""},
		{"upgrade-handover", "http.proxy", "http", "http", true, socketModes[2].properties, ""},
		{"request-buffered", "http.proxy", "http", "http", false, element("kz:request.buffer", "1k"), ""},
		{"request-redirected", "http.proxy", "http", "http", false, "", element("http.maximum.redirects", "1")},
		{"proxy-grace", "proxy", "ws", "ws", true, socketModes[1].properties, forwardsRequest},
		{"proxy-handover", "proxy", "ws", "ws", true, socketModes[2].properties, forwardsRequest},
		{"proxy-tcp-preamble", "proxy", "ws", "tcp", true, "", element("kz:proxy.protocol", "on")},
		{"proxy-events", "proxy", "sse", "ws", false, "", ownsRequest},
		{"proxy-request", "proxy", "http", "tcp", false, "", ""},
	}

	ownCookie = roundRobin + element("kz:connect.cookie", "route")
)

// A cookieCell is a gateway with three backends that greet each client with their address.
type cookieCell struct {
	*poolCell
	path      cookiePath
	backends  []string
	listeners map[string]net.Listener
	drops     atomic.Int32 // how many of the next requests the backends close without a response
}

func newCookieCell(t *testing.T, path cookiePath) *cookieCell {
	c := &cookieCell{poolCell: &poolCell{t: t}, path: path, listeners: make(map[string]net.Listener)}
	for range 3 {
		addr := freeport.At(t, loopback)
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		c.backends, c.listeners[addr] = append(c.backends, addr), l
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go greet(conn, path, &c.drops)
			}
		}()
	}
	return c
}

// greet tells a client the backend's address, and which cookies it has received. It sets the cookie in Set-Me.
func greet(conn net.Conn, path cookiePath, drops *atomic.Int32) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	if path.connect == "tcp" {
		fmt.Fprintf(conn, "<%s|>", conn.LocalAddr())
		_, _ = io.Copy(io.Discard, in)
		return
	}
	r, err := http.ReadRequest(in)
	if err != nil || drops.Add(-1) >= 0 {
		return
	}
	greeting, header := fmt.Sprintf("<%s|%s>", conn.LocalAddr(), r.Header.Get("Cookie")), http.Header{}
	header["Set-Cookie"] = r.Header["Set-Me"]
	if r.Header.Get("Upgrade") == "" {
		res := http.Response{StatusCode: http.StatusOK, ProtoMajor: 1, ProtoMinor: 1, Header: header, Close: true}
		if strings.Contains(path.connectOptions, "redirects") && r.URL.Path == "/" && len(header["Set-Cookie"]) == 0 {
			res.StatusCode = http.StatusFound
			header.Set("Location", "/next")
		}
		res.Body, res.ContentLength = io.NopCloser(strings.NewReader(greeting)), int64(len(greeting))
		_ = res.Write(conn)
		return
	}
	var head strings.Builder
	_ = r.Write(&head)
	upgrader := ws.Upgrader{Header: ws.HandshakeHeaderHTTP(header), Protocol: func(p []byte) bool { return p[0] == 'b' }}
	if _, err := upgrader.Upgrade(struct {
		io.Reader
		io.Writer
	}{strings.NewReader(head.String()), conn}); err != nil {
		return
	}
	_ = wsutil.WriteServerText(conn, []byte(greeting))
	if skipToClose(in) == nil {
		_, _ = conn.Write(ws.CompiledCloseNormalClosure)
	}
}

func (c *cookieCell) service(properties string) string {
	var connects string
	for _, addr := range c.backends {
		connects += element("connect", c.path.connect+"://"+addr)
	}
	return element("service", element("name", "app"), element("accept", c.path.accept+"://"+c.front+"/app/"), connects,
		element("type", c.path.kind), element("properties", properties, c.path.properties),
		element("connect-options", c.path.connectOptions))
}

func (c *cookieCell) start(properties string) {
	c.front = freeport.At(c.t, loopback)
	c.member = startMember(c.t, c.service(properties))
}

// A greeted is a client that has heard from a backend.
type greeted struct {
	*poolClient
	backend, forwarded string   // its address, and the cookies that it has received
	cookies            []string // the name=value of each cookie in the response
}

var greeting = regexp.MustCompile(`<(.*)\|(.*)>`)

func (c *cookieCell) open(lines ...string) (g greeted) {
	c.t.Helper()
	if c.path.isSocket {
		g.poolClient = c.socket("/", lines...)
	} else {
		g.poolClient = c.request("/", append(lines, "Accept: text/event-stream")...)
	}
	for _, cookie := range g.response().Cookies() {
		g.cookies = append(g.cookies, cookie.Name+"="+cookie.Value)
	}
	var match []string
	for match == nil {
		text, err := g.in.ReadString('>')
		if err != nil {
			c.t.Fatalf("no greeting after %s: %v", g.res.Status, err)
		}
		match = greeting.FindStringSubmatch(text)
	}
	g.backend, g.forwarded = match[1], match[2]
	return g
}

func (c *cookieCell) visit(lines ...string) greeted {
	c.t.Helper()
	g := c.open(lines...)
	g.leave()
	return g
}

// pin returns the backend that a client gets, and the header with the one cookie that it must be given.
func (c *cookieCell) pin(lines ...string) (backend, header string) {
	c.t.Helper()
	g := c.visit(lines...)
	if len(g.cookies) != 1 || !strings.HasPrefix(g.cookies[0], "route=kz1.") {
		c.t.Fatalf("cookies %q, want one of the gateway's", g.cookies)
	}
	return g.backend, "Cookie: " + g.cookies[0]
}

// wantPinned checks that a client stays on its backend, and gets no cookie.
func (c *cookieCell) wantPinned(backend, header string) {
	c.t.Helper()
	for range 2 {
		if g := c.visit(header); g.backend != backend || g.cookies != nil {
			c.t.Fatalf("a client of %s is at %s, and got the cookies %q", backend, g.backend, g.cookies)
		}
	}
}

func TestOwnCookieOnEveryPath(t *testing.T) {
	t.Parallel()
	for name, check := range map[string]func(*cookieCell){
		"spread": spreadsAndPins, "members": honorsCookieAtEveryMember, "failover": repinsAfterFailure,
		"removal": repinsAfterRemoval, "drain": followsDrainRules, "hidden": keepsCookieFromBackend,
		"path": setsCookieWithinItsPath,
	} {
		for _, path := range cookiePaths {
			t.Run(name+"/"+path.name, func(t *testing.T) {
				t.Parallel()
				check(newCookieCell(t, path))
			})
		}
	}
}

func spreadsAndPins(c *cookieCell) {
	c.start(ownCookie)
	shares := make(map[string]int)
	for range 6 {
		backend, header := c.pin()
		shares[backend]++
		c.wantPinned(backend, header)
	}
	if got := slices.Collect(maps.Values(shares)); !slices.Equal(got, []int{2, 2, 2}) {
		c.t.Errorf("shares %v, want 2 each", shares)
	}
	c.pin("Cookie: route=kz1." + strings.Repeat("0", 32))
}

func honorsCookieAtEveryMember(c *cookieCell) {
	c.start(ownCookie)
	backend, header := c.pin()
	slices.Reverse(c.backends)
	c.reload(c.service(ownCookie))
	c.wantPinned(backend, header)
	c.start(ownCookie)
	c.wantPinned(backend, header)
}

func repinsAfterFailure(c *cookieCell) {
	c.start(ownCookie)
	first, header := c.pin()
	c.listeners[first].Close()
	c.wantPinned(c.pin(header))
}

func repinsAfterRemoval(c *cookieCell) {
	c.start(ownCookie)
	first, header := c.pin()
	c.backends = slices.DeleteFunc(c.backends, func(addr string) bool { return addr == first })
	c.reload(c.service(ownCookie))
	c.wantPinned(c.pin(header))
}

func followsDrainRules(c *cookieCell) {
	c.start(ownCookie + element("kz:connect.drain.sessions", "keep"))
	first, header := c.pin()
	c.call("POST", "/api/v1/backends/drain", fmt.Sprintf(`{"backEnd":"%s://%s"}`, c.path.connect, first))
	c.wantPinned(first, header)
	for range 3 {
		if backend, _ := c.pin(); backend == first {
			c.t.Fatal("a new client got the drained backend")
		}
	}
	c.reload(c.service(ownCookie + element("kz:connect.drain.sessions", "move")))
	c.wantPinned(c.pin(header))
}

func setsCookieWithinItsPath(c *cookieCell) {
	c.start(ownCookie + element("kz:connect.cookie.path", "/app"))
	c.pin()
	c.reload(c.service(ownCookie + element("kz:connect.cookie.path", "/app/below")))
	if got := c.visit().cookies; got != nil {
		c.t.Errorf("a request outside the cookie's path got %q", got)
	}
}

func keepsCookieFromBackend(c *cookieCell) {
	c.start(ownCookie)
	_, header := c.pin("Set-Me: route=mine")
	want := "a=1"
	if c.path.kind == "proxy" && c.path.connectOptions != forwardsRequest {
		want = ""
	}
	if got := c.visit(header + "; a=1").forwarded; got != want {
		c.t.Errorf("the backend got the cookies %q, want %q", got, want)
	}
}

func TestPagesAndSocketsShareOwnCookie(t *testing.T) {
	t.Parallel()
	c := newCookieCell(t, pagePath)
	c.start(ownCookie)
	c.pin()
	backend, header := c.pin()
	for _, c.path = range []cookiePath{socketPath, ownPath} {
		c.start(ownCookie)
		c.wantPinned(backend, header)
	}
}

func TestOwnCookieOutlastsHeaderRules(t *testing.T) {
	t.Parallel()
	for _, path := range []cookiePath{pagePath, socketPath} {
		c := newCookieCell(t, path)
		c.start(ownCookie + element("kz:response.header.remove", "Set-Cookie"))
		c.pin("Set-Me: other=1")
	}
}

func TestOwnCookieKeepsSubprotocols(t *testing.T) {
	t.Parallel()
	for path, want := range map[cookiePath]string{tcpPath: "a", ownPath: "b"} {
		c := newCookieCell(t, path)
		c.start(ownCookie)
		for offered, want := range map[string]string{"a": "a", "a, b": want} {
			g := c.visit("Sec-WebSocket-Protocol: " + offered)
			if got := g.res.Header.Get("Sec-WebSocket-Protocol"); got != want || g.cookies == nil {
				t.Errorf("%s, offering %s: subprotocol %q and cookies %q, want %q and one", path.name, offered, got, g.cookies, want)
			}
		}
	}
}

func TestOwnCookieInEmulatedHandshake(t *testing.T) {
	t.Parallel()
	c := newCookieCell(t, tcpPath)
	c.start(ownCookie)
	res := c.request("/;e/cb", "X-WebSocket-Version: wseb-1.0", "X-Sequence-No: 1").response()
	cookie, _, _ := strings.Cut(res.Header.Get("Set-Cookie"), ";")
	if res.StatusCode != http.StatusCreated {
		t.Fatal(res.Status)
	}
	c.wantPinned(c.backends[0], "Cookie: "+cookie)
}

// The 101 waits for the backend, but a client still learns of an outage by the close code.
func TestOwnCookieWithoutAnyBackend(t *testing.T) {
	t.Parallel()
	for _, path := range []cookiePath{tcpPath, ownPath} {
		c := newCookieCell(t, path)
		c.start(ownCookie)
		for _, l := range c.listeners {
			l.Close()
		}
		client := c.socket("/")
		if res := client.response(); res.StatusCode != http.StatusSwitchingProtocols || len(res.Cookies()) > 0 {
			t.Fatalf("%s: %s with %v", path.name, res.Status, res.Cookies())
		}
		f, err := readFrame(client.in)
		if code, _ := ws.ParseCloseFrameData(f.Payload); err != nil || code != 1013 {
			t.Errorf("%s: close code %d, error %v, want 1013", path.name, code, err)
		}
	}
}

func TestQueuedClientGetsOwnCookieAfterReload(t *testing.T) {
	t.Parallel()
	c := newCookieCell(t, tcpPath)
	c.backends = c.backends[:1]
	limited := ownCookie + element("kz:connect.maximum", "1")
	c.start(limited)
	holder := c.open()
	waiter := c.socket("/")
	c.awaitWaiting(1)
	c.reload(c.service(limited + element("kz:connect.cookie.ttl", "1 hour")))
	holder.leave()
	if res := waiter.response(); res.StatusCode != http.StatusSwitchingProtocols || len(res.Cookies()) != 1 {
		t.Errorf("%s with the cookies %v", res.Status, res.Cookies())
	}
}

func hashesBy(key string) string {
	return element("kz:connect.policy", "hash") + element("kz:connect.hash", key)
}

func TestSessionCookieOfA101PinsTheClient(t *testing.T) {
	t.Parallel()
	for _, path := range cookiePaths {
		if !path.isSocket || path.kind == "proxy" && path.connectOptions != forwardsRequest {
			continue
		}
		t.Run(path.name, func(t *testing.T) {
			t.Parallel()
			c := newCookieCell(t, path)
			c.start(hashesBy("session-cookie:sid"))
			for i := range 12 {
				first := c.visit(fmt.Sprintf("Set-Me: sid=%d; Path=/app", i))
				if set := first.res.Cookies(); len(set) != 2 || set[0].Name != "sid-at" || set[0].Path != "/app" {
					t.Fatalf("cookies %v", set)
				}
				c.wantPinned(first.backend, "Cookie: "+strings.Join(first.cookies, "; "))
			}
		})
	}
}

// The backends of another service may own the pin, or all may share their sessions.
func TestProxyThatOnlyHashesACookieSetsNoPin(t *testing.T) {
	t.Parallel()
	c := newCookieCell(t, socketPath)
	c.start(hashesBy("cookie:sid"))
	c.wantPinned(c.visit().backend, "Cookie: other=1")
	if got := c.visit("Cookie: sid=1; sid-at=123", "Set-Me: sid=2").cookies; len(got) != 1 {
		t.Errorf("got the cookies %q, want only the backend's", got)
	}
}

func TestSessionCookieSpreadsTheUsersOfOneAddress(t *testing.T) {
	t.Parallel()
	c := newCookieCell(t, socketPath)
	c.start(hashesBy("session-cookie:sid"))
	used := make(map[any]bool)
	for range 12 {
		used[c.visit().backend] = true
	}
	if len(used) < 2 {
		t.Errorf("new users reach only %v", used)
	}
}
