package recovery

import (
	"bytes"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// A Loop is a [session.Loop] in a bubble, with a network that has no delay and no backpressure. Its clock and its timers
// are as coarse as those of the engine.
type Loop struct {
	servers map[string]func(session.Transport) session.Handler // by address
	dials   int

	mu        sync.Mutex
	posts     []func()
	isRunning bool
	hasEnded  bool
}

// NewLoop returns a loop that ends with the test.
func NewLoop(t *testing.T) *Loop {
	l := &Loop{servers: make(map[string]func(session.Transport) session.Handler)}
	t.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.hasEnded = true
	})
	return l
}

// Post implements [session.Loop].
func (l *Loop) Post(fn func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hasEnded {
		return false
	}
	l.posts = append(l.posts, fn)
	if !l.isRunning {
		l.isRunning = true
		go l.run()
	}
	return true
}

func (l *Loop) run() {
	for {
		l.mu.Lock()
		posts := l.posts
		l.posts, l.isRunning = nil, len(posts) > 0
		l.mu.Unlock()
		if len(posts) == 0 {
			return
		}
		for _, fn := range posts {
			fn()
		}
	}
}

// Now implements [session.Loop].
func (*Loop) Now() time.Time { return time.Now().Truncate(session.Tick) }

// After implements [session.Loop]. fn runs at a tick, up to two of them late.
func (l *Loop) After(d time.Duration, fn func()) (stop func()) {
	return l.AfterExactly(time.Until(l.Now().Add(d+2*session.Tick-1).Truncate(session.Tick)), fn)
}

// RunTime implements [session.Loop].
func (l *Loop) RunTime() time.Time { return l.Now() }

// Tick implements [session.Loop].
func (l *Loop) Tick() uint32 { return uint32(l.Now().UnixNano()) }

// AfterRealTime implements [session.Loop].
func (l *Loop) AfterRealTime(d time.Duration, fn func()) (stop func()) { return l.After(d, fn) }

// AfterExactly is After without the rounding.
func (l *Loop) AfterExactly(d time.Duration, fn func()) (stop func()) {
	timer := time.AfterFunc(d, func() { l.Post(func() { fn() }) })
	return func() {
		timer.Stop()
		fn = func() {} // it may be posted already
	}
}

// Listen has accept handle the connections that are dialed to addr. It must be called before the first client.
func (l *Loop) Listen(addr string, accept func(session.Transport) session.Handler) {
	l.servers[addr] = accept
}

// Dial implements [session.Loop]. The server's listen queue always has room.
func (l *Loop) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	watch := to.Pacing.Watch(to.Timeout)
	if watch.IsActive() {
		l.Post(func() { _, _ = watch.Check(pacing.State{Connected: true, Acknowledged: true}) })
	}
	l.Connect(open, l.servers[to.Addr.String()])
}

// Connect opens a connection between two handlers. Each client has an address of its own. Loop only.
func (l *Loop) Connect(client, server func(session.Transport) session.Handler) {
	l.dials++
	from := netip.AddrFrom4([4]byte{127, 1, byte(l.dials >> 8), byte(l.dials)})
	near, far := &conn{loop: l}, &conn{loop: l, remote: netip.AddrPortFrom(from, 1024)}
	near.peer, far.peer = far, near
	near.deliver(func() {
		if h, ok := near.handler.(interface{ Connected() }); ok {
			h.Connected()
		}
	})
	near.handler = client(near)
	far.handler = server(far)
}

// A conn is one end of a connection.
type conn struct {
	transport.Defaults
	loop      *Loop
	peer      *conn
	remote    netip.AddrPort
	handler   session.Handler
	events    []func() // that the handler has yet to get
	stopTimer func()
	isPaused  bool
	isClosed  bool
}

func (c *conn) deliver(event func()) {
	c.events = append(c.events, event)
	c.loop.Post(c.flush)
}

func (c *conn) flush() {
	for len(c.events) > 0 && !c.isPaused && !c.isClosed {
		event := c.events[0]
		c.events = c.events[1:]
		event()
	}
}

func (c *conn) end(err error) {
	if !c.isClosed {
		c.SetTimeout(0)
		c.isClosed = true
		c.loop.Post(func() { c.handler.Closed(err) })
	}
}

func (c *conn) Write(p []byte) {
	if !c.isClosed && len(p) > 0 {
		p = bytes.Clone(p)
		c.peer.deliver(func() { c.peer.handler.Data(p) })
	}
}

func (c *conn) Close() {
	if !c.isClosed {
		c.peer.deliver(func() { c.peer.handler.EOF() })
		c.end(nil)
	}
}

func (c *conn) Abort() {
	c.loop.Post(func() { c.peer.end(syscall.ECONNRESET) })
	c.end(nil)
}

func (c *conn) SetTimeout(d time.Duration) {
	if c.stopTimer != nil {
		c.stopTimer()
	}
	if d > 0 && !c.isClosed {
		c.stopTimer = c.loop.After(d, func() { c.handler.Timeout() })
	}
}

func (c *conn) Resume() {
	c.isPaused = false
	c.loop.Post(c.flush)
}

func (c *conn) Pause()                       { c.isPaused = true }
func (c *conn) Send(p []byte)                { c.Write(p) }
func (c *conn) Lend(p []byte)                { c.Write(p) }
func (c *conn) CloseFast()                   { c.Close() }
func (c *conn) SetHandler(h session.Handler) { c.handler = h }
func (*conn) Pending() int                   { return 0 }
func (*conn) Congested() bool                { return false }
func (*conn) SetHighWater(int)               {}
func (*conn) SetLimit(int)                   {}
func (c *conn) RemoteAddr() netip.AddrPort   { return c.remote }
