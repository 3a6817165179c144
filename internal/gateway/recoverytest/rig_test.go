package recoverytest

import (
	"bytes"
	"context"
	"net/netip"
	"net/url"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/service/proxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/testutil/handlertest"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/recovery"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

const (
	backendAddr = "127.0.0.1:8000" // on the simulated network
	memberAddr  = "127.0.0.1:8001"

	page      = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	handshake = "GET / HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
)

// A rig is one member, and the backend that it dials.
type rig struct {
	t      *testing.T
	loop   *recovery.Loop
	server *recovery.Server
	worker *front.Worker
	idle   *transport.IdleBudget
}

func newRig(t *testing.T, server *recovery.Server) *rig {
	r := &rig{t: t, loop: recovery.NewLoop(t), server: server}
	r.worker = front.NewWorker(r.loop, 0, new(front.Options))
	r.idle = transport.NewIdleBudget(1, func(_ int, task func()) bool { return r.loop.Post(task) }, func(int) int { return 10_000 })
	r.loop.Listen(backendAddr, r.acceptAtBackend)
	return r
}

func (r *rig) IdleBudget() *transport.IdleBudget { return r.idle }
func (*rig) ReserveTimeWait(netip.AddrPort) bool { return true }

// probe succeeds also during a freeze, in which the backend's kernel still accepts connections.
func probe(context.Context, netip.AddrPort) error { return nil }

// httpProxy returns the site of an http.proxy service. scheme is http or grpc.
func (r *rig) httpProxy(scheme string, o httpproxy.Options) loophttp.Handler {
	_, site := r.httpHandler(scheme, o)
	return site
}

func (r *rig) httpHandler(scheme string, o httpproxy.Options) (*httpproxy.Handler, loophttp.Handler) {
	if scheme == "grpc" {
		w, options := h2server.NewWorker(r.loop), &h2server.Options{MaxHeadBytes: 16 << 10, IdleTimeout: time.Minute, SendTimeout: time.Minute}
		options.Open = func(s *h2server.Stream) session.Handler { return r.acceptAtBackend(s) }
		r.loop.Listen(backendAddr, func(t session.Transport) session.Handler { return w.Open(t, options) })
	}
	o.Targets = []httpproxy.Target{{Connect: &url.URL{Scheme: scheme, Host: backendAddr, Path: "/"}, Addrs: looptest.Addrs(backendAddr), Probe: probe}}
	o.ConnectTimeout, o.KeepAliveTimeout = 10*time.Second, 4*time.Second
	o.Resources = func() httpproxy.Resources { return r }
	h := httpproxy.New(o)
	h.Start()
	r.t.Cleanup(h.Stop)
	return h, h.At(&url.URL{Scheme: "http", Host: "a", Path: "/"}, nil)
}

// proxy returns the route of a proxy service that forwards handshakes.
func (r *rig) proxy(o upstream.Options) *front.Route {
	target := proxy.Target{
		URI: "ws://" + backendAddr, Addrs: looptest.Addrs(backendAddr), WebSocket: &session.Dialing{Host: backendAddr, Target: "/"}, Probe: probe,
	}
	s := proxy.New(proxy.Options{Targets: []proxy.Target{target}, Forwarding: proxy.Forwarding{Client: true}, Wait: 30 * time.Second, Upstream: o})
	s.Start()
	r.t.Cleanup(s.Stop)
	return &front.Route{Route: session.Route{Service: s}, Handshake: s.ForwardHandshake, Forwards: true}
}

// listen returns the function that accepts the clients of route.
func (r *rig) listen(route *front.Route) func(session.Transport) session.Handler {
	port := handlertest.Port(route)
	return func(t session.Transport) session.Handler { return r.worker.Open(t, port) }
}

// clients send request to route, each on a connection of its own, and leave when they have the response head.
func (r *rig) clients(route *front.Route, request string) recovery.Attempt {
	accept := r.listen(route)
	return func(ctx context.Context) bool {
		c := &client{request: request, result: make(chan bool, 1)}
		r.loop.Post(func() { r.loop.Connect(c.open, accept) })
		defer r.loop.Post(func() { c.t.Close() })
		return recovery.Await(ctx, c.result)
	}
}

type client struct {
	session.Ignore
	t       session.Transport
	request string
	result  chan bool
}

func (c *client) open(t session.Transport) session.Handler {
	c.t = t
	t.Write([]byte(c.request))
	return c
}

func (c *client) Data(p []byte) {
	c.result <- bytes.HasPrefix(p, []byte("HTTP/1.1 200")) || bytes.HasPrefix(p, []byte("HTTP/1.1 101"))
	c.t.Close()
}

// A backendConn answers each request when the server has done a job for it.
type backendConn struct {
	session.Ignore
	rig *rig
	t   session.Transport
}

func (r *rig) acceptAtBackend(t session.Transport) session.Handler { return &backendConn{rig: r, t: t} }

func (c *backendConn) Data(p []byte) {
	var req http1.Request
	if n, err := req.Parse(p, http1.Limits{MaxBytes: 16 << 10}); n == 0 || err != nil { // a Close frame
		c.t.Close()
		return
	}
	response := "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
	if key, ok := req.Header("Sec-WebSocket-Key"); ok {
		response = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
			"Sec-WebSocket-Accept: " + string(wsproto.AppendAccept(nil, key)) + "\r\n\r\n"
	}
	c.rig.loop.AfterExactly(c.rig.server.Submit(), func() {
		c.t.Write([]byte(response))
		if _, isStream := c.t.(*h2server.Stream); isStream {
			c.t.Close()
		}
	})
}

func (c *backendConn) EOF() { c.t.Close() }
