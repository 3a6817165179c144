package reverse

import (
	"context"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

const office = "pipe://office"

var someClient = netip.MustParseAddrPort("203.0.113.9:4711")

func newEngine(t testing.TB, loops int) (*engine.Engine, *testkit.Log) {
	t.Helper()
	log := new(testkit.Log)
	e := testkit.Must(engine.New(engine.Options{Loops: loops, Logger: log.Logger()}))
	t.Cleanup(func() {
		if err := e.Stop(context.Background()); err != nil || e.Stats().Panics > 0 {
			t.Errorf("stop: %v, %d panics", err, e.Stats().Panics)
		}
		if t.Failed() {
			t.Log(log.String())
		}
	})
	return e, log
}

// A testOuter is an outer gateway with one name, and a rendezvous over tcp.
type testOuter struct {
	*Outer
	engine *engine.Engine
	name   *OuterName
	addr   netip.AddrPort
	log    *testkit.Log
}

func newTestOuter(t testing.TB, id string, loops int, change ...func(*OuterName)) *testOuter {
	t.Helper()
	o := &testOuter{name: &OuterName{Name: Name{URI: office, Label: office, Addr: engine.PipeAddr("office")}, Timeout: testkit.Patience}}
	for _, c := range change {
		c(o.name)
	}
	o.engine, o.log = newEngine(t, loops)
	o.Outer = NewOuter(o.engine, OuterOptions{
		Self: Gateway{Instance: id, Member: id}, Names: []*OuterName{o.name}, Log: o.log.Logger(), OnChange: func() {}, Canonical: func(s string) string { return s },
	})
	o.addr = testkit.Must(o.engine.Listen(netip.MustParseAddrPort("127.0.0.1:0"), engine.ListenOptions{Open: func(c *engine.Conn) engine.Handler {
		return o.Accept(c, false, Peer{Addr: c.RemoteAddr()})
	}})).Addr()
	return o
}

func (o *testOuter) status() NameStatus { return testkit.Must(o.Status(context.Background())).Names[0] }

// waitForInners waits until so many inner gateways take clients on each loop.
func (o *testOuter) waitForInners(t testing.TB, inner int) {
	t.Helper()
	testkit.Eventually(t, "the tunnels", func() bool { return o.name.tunnels.Load() == int64(inner*len(o.shards)) })
}

// dial connects a client to the name, on each loop in turn.
func (o *testOuter) dial(ctx context.Context) (net.Conn, error) {
	loop := o.engine.Loop(int(o.name.served.Load()) % len(o.shards))
	return dialer.DialContext(ctx, loop, session.DialInfo{Addr: o.name.Addr, Client: someClient})
}

// client connects a client, and reads which inner gateway serves it.
func (o *testOuter) client(t testing.TB) (c net.Conn, by byte) {
	t.Helper()
	c, err := o.dial(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(4 * testkit.Patience))
	var first [1]byte
	if _, err = io.ReadFull(c, first[:]); err != nil {
		t.Fatal(err)
	}
	return c, first[0]
}

// A testInner is an inner gateway whose service says the first letter of its name, and then echoes.
type testInner struct {
	*Inner
	engine *engine.Engine
	name   *InnerName
	log    *testkit.Log
	ready  atomic.Bool
	client atomic.Pointer[netip.AddrPort] // the last
}

func newTestInner(t testing.TB, id string, at netip.AddrPort, change ...func(*InnerOptions)) *testInner {
	t.Helper()
	in := new(testInner)
	in.ready.Store(true)
	in.name = &InnerName{Name: Name{URI: office, Label: office, Addr: engine.PipeAddr("office")}, RawURI: office, Ready: in.ready.Load}
	in.name.Open = func(c *engine.Conn, client netip.AddrPort) engine.Handler {
		in.client.Store(&client)
		c.Write([]byte(id[:1]))
		return echo{c: c}
	}
	in.engine, in.log = newEngine(t, 2)
	o := InnerOptions{
		Self: Gateway{Instance: id, Member: id}, Host: at.String(), Names: []*InnerName{in.name}, MaxBackoff: 200 * time.Millisecond, IdleConns: 4, Log: in.log.Logger(),
		Resolve: func(address string) ([]netip.AddrPort, bool) {
			return []netip.AddrPort{netip.MustParseAddrPort(address)}, false
		},
		Dial: func(l *engine.Loop, d Endpoint, open func(session.Transport) session.Handler) {
			l.Dial(d.At, 0, func(c *engine.Conn) engine.Handler { return open(c) })
		},
	}
	for _, c := range change {
		c(&o)
	}
	in.Inner = NewInner(in.engine, o)
	in.Start()
	return in
}

func (in *testInner) status() *Status { return testkit.Must(in.Status(context.Background())) }

type echo struct {
	session.Ignore
	c *engine.Conn
}

func (e echo) Data(p []byte) {
	if e.c.Write(p); e.c.Congested() {
		e.c.Pause()
	}
}
func (e echo) Drained() { e.c.Resume() }
func (e echo) EOF()     { e.c.Close() }

func roundTrip(t testing.TB, c net.Conn, text string) {
	t.Helper()
	got := make([]byte, len(text))
	c.Write([]byte(text))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != text {
		t.Fatalf("%s%q came back as %q: %v", integrity.MarkRead(err), text, got, err)
	}
}

// A relay stands between the two, and passes connections on to its targets in turn.
type relay struct {
	addr netip.AddrPort
	// socksOnly makes it take the second method out of greetings, so that an outer kzfast answers as KAAZING Gateway does.
	socksOnly atomic.Bool
	closed    atomic.Bool // new connections are swallowed too

	mu    sync.Mutex
	pairs []*relayed
}

type relayed struct {
	ends       [2]net.Conn
	blackholed atomic.Bool
}

func newRelay(t testing.TB, to ...netip.AddrPort) *relay {
	ln := testkit.Must(net.Listen("tcp", freeport.At(t, "127.0.0.1")))
	r := &relay{addr: ln.Addr().(*net.TCPAddr).AddrPort()}
	t.Cleanup(func() { ln.Close(); r.cut() })
	go func() {
		for turn := 0; ; turn++ {
			near, err := ln.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", to[turn%len(to)].String())
			if err != nil {
				near.Close()
				continue
			}
			p := &relayed{ends: [2]net.Conn{near, far}}
			r.mu.Lock()
			p.blackholed.Store(r.closed.Load())
			r.pairs = append(r.pairs, p)
			r.mu.Unlock()
			go p.pass(far, near)
			go func() {
				if r.socksOnly.Load() {
					io.ReadFull(near, make([]byte, len(greeting)))
					far.Write([]byte{5, 1, 0})
				}
				p.pass(near, far)
			}()
		}
	}()
	return r
}

func (p *relayed) pass(from, to net.Conn) {
	for b := make([]byte, 32<<10); ; {
		n, err := from.Read(b)
		if !p.blackholed.Load() {
			if to.Write(b[:n]); err != nil {
				to.(*net.TCPConn).CloseWrite()
			}
		}
		if err != nil {
			return
		}
	}
}

func (r *relay) each(fn func(*relayed)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.pairs {
		fn(p)
	}
}

// blackhole lets the present connections die in silence, and cut closes them.
func (r *relay) blackhole() { r.each(func(p *relayed) { p.blackholed.Store(true) }) }
func (r *relay) cut()       { r.each(func(p *relayed) { p.ends[0].Close(); p.ends[1].Close() }) }

func (r *relay) count() (n int) {
	r.each(func(*relayed) { n++ })
	return n
}
