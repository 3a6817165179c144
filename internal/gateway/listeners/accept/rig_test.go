package accept

import (
	"bytes"
	"io"
	"log/slog"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/kaazing"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/service/directory"
	"github.com/kzfast/kzfast/internal/service/echo"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A rig is a port with real routes and services on a fake loop. Its clients come through a trusted proxy.
//
//	/           http.proxy without options
//	/app/       http.proxy with every option that reads the request
//	/stream/    http.proxy with kz:client.grace
//	/files/     directory
//	/socket     echo with kz:client.grace
type rig struct {
	looptest.Loop[session.Transport]
	t       testing.TB
	port    *port
	worker  *front.Worker
	backend backend

	statuses []int         // of the access log
	onServed func()        // follows each line of the access log; may be nil
	refusal  front.Refusal // the latest
}

const testWindow = 256 << 10

// newRig serves the files in dir, which [siteDir] has made.
func newRig(t testing.TB, dir string) *rig {
	r := newEmptyRig(t)
	r.addRoutes(dir)
	return r
}

// newEmptyRig returns a rig without routes.
func newEmptyRig(t testing.TB) *rig {
	r := &rig{t: t}
	r.Time, r.Posted = time.Now(), make(chan func(), 1024)
	log := report.AccessLog{Log: logs.NewAccessLog(io.Discard, true)}
	r.worker = front.NewWorker(r, 0, &front.Options{
		Extension: kaazing.New,
		Resumable: &resume.Registry{Budget: plenty{}},
		Current:   r.routeOf,
		Refused:   func(f *front.Refusal) { r.refusal = *f },
		Served: func(s *front.AccessRecord) {
			log.Request(s)
			if r.statuses = append(r.statuses, s.Status); r.onServed != nil {
				r.onServed()
			}
		},
	})
	r.port = (&Listeners{Options: Options{Log: slog.New(slog.DiscardHandler)}}).newPort(false)
	r.port.proxies = proxies{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	r.port.Forwarded, r.port.Public = r.port.clientOf, r.port.publicOf
	return r
}

func (r *rig) addRoutes(dir string) {
	hosts := headers.Hosts{Names: []string{"h", "localhost", "127.0.0.1", "[::1]"}}
	open := &origin.Policy{Open: true}
	anyPage := &origin.Policy{Accept: "http://h:80", Constraints: []origin.Constraint{{Origin: "*", Methods: []string{"*"}, Headers: []string{"*"}}}}
	grace := &resume.Options{Grace: time.Minute, Window: testWindow, Stats: new(resume.Stats)}
	files, err := directory.New(directory.Options{
		Prefix: "/files/", Dir: dir, Welcome: "index.html", Fallback: "index.html", Ranges: true, Precompressed: true, Memory: directory.NewMemory(1 << 20),
	})
	if err != nil {
		r.t.Fatal(err)
	}
	r.addProxy("/", &front.Route{Origins: open}, httpproxy.Options{PublicHost: true, NoVia: true})
	r.addProxy("/app/", &front.Route{Origins: anyPage, Hosts: hosts, Compresses: true}, httpproxy.Options{
		Forwarded: mode.Inject, Hosts: hosts, BehindProxies: true, TokenMarker: "token", Relayed: front.RelayedClient, Hidden: access.IsPass,
		Request:  &headers.Edit{Remove: []string{"X-Debug"}, User: "X-User", ClientIP: "X-Real-IP"},
		Upstream: upstream.Options{Policy: upstream.Hash, Sticky: upstream.Sticky{Cookie: "sid"}},
	})
	r.addProxy("/stream/", &front.Route{Origins: open, Resumption: grace}, httpproxy.Options{
		Upstream: upstream.Options{Policy: upstream.Hash, Sticky: upstream.Sticky{Query: "room"}},
	})
	r.add("/files/", resolve.KindHTTP, &front.Route{Origins: anyPage, Hosts: hosts, Handler: files, Compresses: true})
	r.add("/socket", resolve.KindWebSocket, &front.Route{
		Route:   session.Route{Service: echo.New(echo.Options{}), Options: session.Options{Limits: wsproto.Limits{MaxMessage: 128 << 10}}},
		Origins: open, Resumption: grace,
	})
}

func (r *rig) addProxy(path string, route *front.Route, o httpproxy.Options) {
	o.Targets = []httpproxy.Target{{Connect: &url.URL{Scheme: "http", Host: "backend", Path: "/"}, Addrs: looptest.Addrs("192.0.2.1:80")}}
	o.KeepAliveTimeout = time.Minute
	resources := plenty{transport.NewIdleBudget(1, func(int, func()) bool { return false }, func(int) int { return 100 })}
	o.Resources = func() httpproxy.Resources { return resources }
	h := httpproxy.New(o)
	r.t.Cleanup(h.Stop)
	route.IsHTTPProxy, route.Handler = true, h.At(&url.URL{Scheme: "http", Host: "h", Path: path}, nil)
	r.add(path, resolve.KindHTTP, route)
}

func (r *rig) add(path string, kind resolve.Kind, route *front.Route) {
	route.Name, route.Path, route.Accept, route.Aliases = path, path, "http://h"+path, []front.Alias{front.AliasOf(path)}
	route.Ownership = &resolve.Ownership{Service: path, Backends: []string{"backend:80"}, IsForAnyHost: true}
	r.port.addRoute(conf.URI{Scheme: "http", Host: "0.0.0.0", Port: 80, Path: path}, binding{path, kind, route})
}

func (r *rig) routeOf(s *session.Route) *front.Route {
	route, _ := r.port.routes.Route([]byte("h"), []byte(s.Path), resolve.KindWebSocket)
	return route
}

// siteDir returns a directory with an index.html that is too short to be compressed.
func siteDir(t testing.TB) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "index.html"), []byte("<p>the page</p>"), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// plenty is a process that lacks nothing.
type plenty struct{ idle *transport.IdleBudget }

func (p plenty) IdleBudget() *transport.IdleBudget { return p.idle }
func (plenty) ReserveTimeWait(netip.AddrPort) bool { return true }
func (plenty) ReserveBytes(int)                    {}
func (plenty) QueuedBytes() (used, limit int64)    { return 0, 1 << 30 }
func (plenty) ReserveConns(int)                    {}
func (plenty) Overbooked() bool                    { return false }

// A fakeConn is an accepted or a dialed connection. It keeps only the first bytes that are written to it, so that it allocates
// nothing while a cost is measured.
type fakeConn struct {
	looptest.Conn
	unsupported
	onWrite func(c *fakeConn, p []byte) // may be nil
	first   [1024]byte
	written int
}

// unsupported stands for the methods of a socket that no test calls.
type unsupported interface {
	Loop() *engine.Loop
	Move(*engine.Loop, []byte)
}

func (c *fakeConn) Write(p []byte) {
	copy(c.first[min(c.written, len(c.first)):], p)
	if c.written += len(p); c.onWrite != nil {
		c.onWrite(c, p)
	}
}

func (c *fakeConn) Send(p []byte)           { c.Write(p) }
func (c *fakeConn) Lend(p []byte)           { c.Write(p) }
func (*fakeConn) LocalAddr() netip.AddrPort { return netip.AddrPortFrom(netip.IPv6Loopback(), 80) }

func (c *fakeConn) text() []byte { return c.first[:min(c.written, len(c.first))] }
func (c *fakeConn) isOpen() bool { return !c.Closed && !c.Aborted }

// connect opens a connection from the trusted proxy.
func (r *rig) connect() *fakeConn {
	c := &fakeConn{Conn: looptest.Conn{Remote: netip.MustParseAddrPort("10.0.0.1:4000")}}
	c.Handler = r.worker.Open(c, &r.port.Port)
	return c
}

// A backend has the one request that the rig's proxies may have under way.
type backend struct {
	dialing  *fakeConn
	asked    *fakeConn // has received bytes since its last response
	received []byte
	response []byte
}

// Dial implements [session.Loop].
func (r *rig) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	b := &r.backend
	b.dialing = &fakeConn{Conn: looptest.Conn{Remote: to.Addr}, onWrite: func(c *fakeConn, p []byte) {
		b.asked, b.received = c, append(b.received, p...)
	}}
	b.dialing.Handler = open(b.dialing)
}

// respond answers the request. Like many frameworks, it allows all headers that a preflight asks for.
func (b *backend) respond() {
	c := b.asked
	b.response = append(b.response[:0], "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n"...)
	if _, asked, ok := bytes.Cut(b.received, []byte("\nAccess-Control-Request-Headers:")); ok {
		asked, _, _ = bytes.Cut(asked, []byte("\r"))
		b.response = append(b.response, "Access-Control-Allow-Origin: *\r\nAccess-Control-Allow-Headers:"...)
		b.response = append(append(b.response, asked...), "\r\n"...)
	}
	b.asked, b.received, b.response = nil, b.received[:0], append(b.response, "\r\n"...)
	if c.isOpen() {
		c.Handler.Data(b.response)
	}
}

// settle connects to the backend, and runs what has been posted.
func (r *rig) settle() {
	for {
		if c := r.backend.dialing; c != nil {
			if r.backend.dialing = nil; c.isOpen() {
				c.Connect()
			}
		} else if len(r.Posted) > 0 {
			(<-r.Posted)()
		} else {
			return
		}
	}
}

// step lets the backend or the disk complete one request, and reports false if none is waiting for them.
func (r *rig) step() bool {
	r.settle()
	switch {
	case r.backend.asked != nil:
		r.backend.respond()
	case r.isReadingFile():
		(<-r.Posted)()
	default:
		return false
	}
	r.settle()
	return true
}

func (r *rig) isReadingFile() bool {
	for c := range r.worker.All() {
		if r.worker.RouteOf(c).Path == "/files/" {
			return true
		}
	}
	return false
}

// send delivers one read of c, once the gateway reads again. It reports false if it never does.
func (r *rig) send(c *fakeConn, p []byte) bool {
	for c.Paused && r.step() {
	}
	if c.Paused || !c.isOpen() {
		return false
	}
	c.Handler.Data(p)
	r.settle()
	return true
}

// readSize is the most that a loop reads at a time.
const readSize = 64 << 10

// exchange sends text in reads of up to size bytes, and completes all its requests. The gateway may overwrite text.
func (r *rig) exchange(c *fakeConn, text []byte, size int) {
	for size = min(size, readSize); len(text) > 0; {
		n := min(size, len(text))
		if !r.send(c, text[:n:n]) {
			break
		}
		text = text[n:]
	}
	for r.step() {
	}
}

// warmUp fills the pools and buffers that the first requests would be charged for.
func (r *rig) warmUp() {
	r.backend.received, r.backend.response, r.statuses = make([]byte, 0, 512<<10), make([]byte, 0, 128<<10), make([]int, 0, 8<<10)
	for _, path := range []string{"/", "/app/", "/stream/", "/files/", "/files/index.html"} {
		r.exchange(r.connect(), []byte(get(path, numbered("x%d:", 250, "\r\n"))), readSize)
		if len(r.statuses) != 1 || r.statuses[0] != 200 {
			r.t.Fatalf("%s: statuses %v, want 200", path, r.statuses)
		}
		r.statuses = r.statuses[:0]
	}
}

// get returns a request with these header lines.
func get(target string, lines ...string) string { return request("GET", target, lines...) }

func request(method, target string, lines ...string) string {
	head := []byte(method + " " + target + " HTTP/1.1\r\nHost: h\r\n")
	for _, line := range lines {
		head = append(append(head, line...), "\r\n"...)
	}
	return string(head) + "\r\n"
}
