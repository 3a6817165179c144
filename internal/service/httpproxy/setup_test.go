package httpproxy

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parse(t testing.TB, s string) *url.URL {
	t.Helper()
	u, err := url.Parse(s)
	check(t, err)
	return u
}

// A rig is one event loop with the proxy behind /a/.
type rig struct {
	*Handler
	worker *front.Worker
	route  *front.Route
}

// on runs fn on the loop.
func (r *rig) on(fn func()) {
	done := make(chan struct{})
	r.worker.Loop.Post(func() {
		fn()
		close(done)
	})
	<-done
}

// engine is the one that the loop belongs to.
func (r *rig) engine() *engine.Engine { return r.worker.Loop.(handlertest.Loop).Engine() }

// only is a router that knows one route.
type only struct{ to *front.Route }

func (r only) Route(_, path []byte, _ resolve.Kind) (*front.Route, []byte) {
	if rest, ok := bytes.CutPrefix(path, []byte(r.to.Path)); ok {
		return r.to, rest
	}
	return nil, nil
}

func (only) AppendOwners(dst []*front.Route, _ *front.Route, _, _ []byte, _ resolve.Kind) ([]*front.Route, bool) {
	return dst, true
}

// user is who has logged in, for tests of what the back end is told.
type user struct {
	name  string
	roles []string
}

func (u *user) Check(session.Transport, []byte, func(front.Login)) (front.Login, bool) {
	return front.Login{Principal: u.name, Roles: u.roles}, true
}

func (u *user) Native() bool { return true }

// serve runs the proxy in front of back, which is a URL ending in a slash, and
// returns its handler and address. The accept URI is http://gateway.test:8110/a/.
func serve(t testing.TB, back string, o Options) (*rig, string) {
	t.Helper()
	return serveAs(t, back, o, new(user))
}

// target is the back end at an address, or at others.
func target(t testing.TB, back string, at ...netip.AddrPort) Target {
	t.Helper()
	u := parse(t, back)
	if at == nil {
		addr, err := netip.ParseAddrPort(u.Host)
		check(t, err)
		at = append(at, addr)
	}
	return Target{Connect: u, Addrs: func() []netip.AddrPort { return at }, Probe: func(ctx context.Context, addr netip.AddrPort) error {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr.String())
		if err == nil {
			c.Close()
		}
		return err
	}}
}

func serveAs(t testing.TB, back string, o Options, u *user) (*rig, string) {
	t.Helper()
	if o.Targets == nil {
		o.Targets = []Target{target(t, back)}
	}
	o.ConnectTimeout, o.KeepAliveTimeout = cmp.Or(o.ConnectTimeout, 10*time.Second), cmp.Or(o.KeepAliveTimeout, 4*time.Second)
	o.ResolveRedirect = func(w *session.Worker, _ netip.AddrPort, to *url.URL, then func([]netip.AddrPort, session.Path, error)) {
		at := netip.MustParseAddrPort(strings.Replace(to.Host, "localhost", "127.0.0.1", 1))
		w.Loop.Post(func() { then([]netip.AddrPort{at}, nil, nil) })
	}
	e, err := engine.New(engine.Options{Loops: 1, KernelBuffer: 1 << 20})
	check(t, err)
	w := front.NewWorker(handlertest.Loop{Loop: e.Loop(0)}, 0, &front.Options{Server: "Kaazing Gateway"})
	o.Workers = func() []*session.Worker { return []*session.Worker{w.Worker} }
	o.Resources = func() Resources { return e }
	h := New(o)
	accept := parse(t, "http://gateway.test:8110/a/")
	route := &front.Route{
		Route: session.Route{Accept: accept.String(), Path: "/a/"}, IsHTTPProxy: true, Handler: h.At(accept, nil),
		Origins: &origin.Policy{Open: true}, Authenticator: u,
	}
	port := new(front.Port)
	port.Routes.Store(&front.Routes{Router: only{route}})
	l, err := e.Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: func(c *engine.Conn) engine.Handler { return w.Open(c, port) }})
	check(t, err)
	h.Start()
	t.Cleanup(func() {
		h.Stop()
		l.Close()
		e.Stop(context.Background())
	})
	return &rig{h, w, route}, l.Addr().String()
}

func startBackend(t testing.TB, h http.HandlerFunc) string {
	t.Helper()
	srv := freeport.NewServer(t, h)
	t.Cleanup(srv.Close)
	return srv.URL + "/"
}

// rawBackend gives each accepted connection to fn and closes it afterwards.
func rawBackend(t testing.TB, fn func(c net.Conn, r *bufio.Reader)) string {
	t.Helper()
	l, err := net.Listen("tcp", freeport.At(t, "127.0.0.1"))
	check(t, err)
	var all sync.WaitGroup
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.SetDeadline(time.Now().Add(20 * time.Second))
			all.Go(func() {
				fn(c, bufio.NewReader(c))
				c.Close()
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		all.Wait()
	})
	return "http://" + l.Addr().String() + "/"
}

// readHead reads up to the blank line.
func readHead(r *bufio.Reader) string {
	var b strings.Builder
	for {
		line, err := r.ReadString('\n')
		b.WriteString(line)
		if err != nil || line == "\r\n" {
			return b.String()
		}
	}
}

func dial(t testing.TB, addr string) (net.Conn, *bufio.Reader) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	check(t, err)
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(20 * time.Second))
	return c, bufio.NewReader(c)
}

// raw sends request and returns everything that comes until the proxy closes.
func raw(t testing.TB, addr, request string) string {
	t.Helper()
	c, r := dial(t, addr)
	_, err := io.WriteString(c, request)
	check(t, err)
	got, _ := io.ReadAll(r)
	return string(got)
}

// get sends a GET with extra header lines on a connection of its own.
func get(t testing.TB, addr, path string, lines ...string) *http.Response {
	t.Helper()
	return send(t, addr, "GET", path, lines...)
}

func send(t testing.TB, addr, method, path string, lines ...string) *http.Response {
	t.Helper()
	c, r := dial(t, addr)
	_, err := fmt.Fprintf(c, "%s %s HTTP/1.1\r\nHost: gateway.test:8110\r\n%s\r\n", method, path, strings.Join(append(lines, ""), "\r\n"))
	check(t, err)
	resp, err := http.ReadResponse(r, &http.Request{Method: method})
	check(t, err)
	return resp
}

func bodyOf(t testing.TB, resp *http.Response) string {
	t.Helper()
	b, err := io.ReadAll(resp.Body)
	check(t, err)
	return string(b)
}

// next is what comes out of c, for which a test does not wait for ever.
func next[T any](t testing.TB, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(10 * time.Second):
		t.Fatal("nothing came")
	}
	return v
}

func setDrained(r *rig, backend int, drained bool) {
	r.Pool().Backends()[backend].SetDrained(drained)
	r.CloseIdle()
}
