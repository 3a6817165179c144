// Package handlertest runs a [loophttp.Handler] behind a real event loop and HTTP server, for tests.
package handlertest

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// Date stands for the value of every Date header in the result of [Server.Raw].
const Date = "Wed, 04 Mar 2026 05:06:07 GMT"

// A Server has one route, for every host and path.
type Server struct {
	Addr   string
	Engine *engine.Engine
}

// Serve starts a server for the site of route, which it completes. The server stops with the test.
func Serve(t testing.TB, route *front.Route) *Server {
	t.Helper()
	e, err := engine.New(engine.Options{Loops: 1, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.Stop(context.Background()) })
	port := Port(route)
	w := front.NewWorker(Loop{e.Loop(0)}, 0, &front.Options{Server: "Kaazing Gateway"})
	l, err := e.Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: func(c *engine.Conn) engine.Handler { return w.Open(c, port) }})
	if err != nil {
		t.Fatal(err)
	}
	return &Server{l.Addr().String(), e}
}

// Port returns a port that leads every request to route, which it completes.
func Port(route *front.Route) *front.Port {
	route.Path, route.Origins = "/", &origin.Policy{Open: true}
	port := new(front.Port)
	port.Routes.Store(&front.Routes{Router: only{route}})
	return port
}

// ServeSite is [Serve] for a route without options.
func ServeSite(t testing.TB, s loophttp.Handler) *Server { return Serve(t, &front.Route{Handler: s}) }

// Dial opens a connection, which times out after a minute and ends with the test, and sends text.
func (s *Server) Dial(t testing.TB, text string) *net.TCPConn {
	t.Helper()
	c, err := net.Dial("tcp", s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	return c.(*net.TCPConn)
}

var dateLine = regexp.MustCompile(`\r\nDate: [^\r]+`)

// Raw sends text, and returns all that comes back until the server closes the connection.
func (s *Server) Raw(t testing.TB, text string) string {
	t.Helper()
	got, err := io.ReadAll(s.Dial(t, text))
	if err != nil {
		t.Fatalf("after %.200q: %v", got, err)
	}
	return dateLine.ReplaceAllString(string(got), "\r\nDate: "+Date)
}

type only struct{ route *front.Route }

func (o only) Route(_, path []byte, _ resolve.Kind) (*front.Route, []byte) {
	return o.route, path[min(len(path), 1):]
}
func (only) AppendOwners(dst []*front.Route, _ *front.Route, _, _ []byte, _ resolve.Kind) ([]*front.Route, bool) {
	return dst, true
}

// Loop makes a [session.Loop] of an event loop.
type Loop struct{ *engine.Loop }

// After implements [session.Loop].
func (l Loop) After(d time.Duration, fn func()) (stop func()) {
	t := l.Loop.After(d, fn)
	return func() { t.Stop() }
}

// AfterRealTime implements [session.Loop].
func (l Loop) AfterRealTime(d time.Duration, fn func()) (stop func()) {
	t := l.Loop.AfterRealTime(d, fn)
	return func() { t.Stop() }
}

// Dial implements [session.Loop].
func (l Loop) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	dialer.Dial(l.Loop, to, open)
}
