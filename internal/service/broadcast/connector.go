package broadcast

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/kaazing/wseclient"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/unixsock"
	"github.com/kzfast/kzfast/wsproto"
)

// A connector maintains one connection to one of the backends, on the first loop. A WebSocket backend's messages are
// broadcast as they are, and a TCP backend's stream is split by [Bounds]. If a dial fails, the connector tries the next
// address. After the last address, or when a connection is lost, it waits for the reconnect delay and starts over.
type connector struct {
	session.Terminal
	gatherer
	backends []BackEnd
	started  atomic.Bool
	stopped  atomic.Bool

	lease         upstream.Lease
	loggedBackend int // 1-based index of the backend whose connection was logged last

	ch       session.Dialed // nil between connections
	up       bool
	began    time.Time // when the dial began
	assembly assembly
	splitter splitter
	splitErr error // the error in splitting the backend's stream, or nil

	tears tearDetector
}

func newConnector(s *Service, list []BackEnd) *connector {
	c := &connector{gatherer: gatherer{s: s}, backends: list}
	var backends []*upstream.Backend
	for _, b := range list {
		// Backends have no health checks here, so each round of connection attempts starts with the first backend.
		backends = append(backends, s.follow(b))
	}
	s.pool = upstream.Open(backends, upstream.Options{}, s.o.Logger)
	c.lease = s.pool.NewLease(upstream.Request{})
	return c
}

// backend returns the backend that is connected or being dialed.
func (c *connector) backend() *BackEnd { return &c.backends[c.lease.Backend().Index] }

func (c *connector) worker() *session.Worker { return c.s.o.Workers()[0] }

func (c *connector) start() {
	c.started.Store(true)
	c.worker().Loop.Post(func() {
		if c.w == nil {
			c.begin(c.worker())
		}
		c.dial()
	})
}

func (c *connector) stop() {
	c.stopped.Store(true)
	if !c.started.Load() {
		return
	}
	c.worker().Loop.Post(func() {
		if c.ch != nil {
			c.ch.Close(wsproto.CodeNormal, "")
		}
	})
}

// dial starts connecting to a backend, unless the connector is stopped, is already waiting for one, or has a
// connection, for example one inherited in a binary upgrade.
func (c *connector) dial() {
	if !c.stopped.Load() && c.ch == nil && !c.lease.Admission().IsWaiting() {
		c.attempt().Start()
	}
}

func (c *connector) attempt() upstream.Attempt {
	return upstream.Attempt{Lease: &c.lease, Loop: c.worker().Loop, Caller: c}
}

// OnAcquired implements [upstream.Caller]. It cancels the connection attempt if the connector has been stopped.
func (c *connector) OnAcquired(error) bool {
	if c.stopped.Load() {
		c.lease.Release()
	}
	return !c.stopped.Load()
}

func (c *connector) BeginWait() (time.Time, bool) { return time.Time{}, true }
func (c *connector) MayRetry(error) bool          { return !c.stopped.Load() }

func (c *connector) Dial() {
	c.began = time.Now()
	switch b := c.backend(); {
	case b.WebSocket == nil:
		c.ch = session.DialStream(c.worker(), c.lease.DialInfo(b.Path), c)
	case b.WebSocket.Emulated:
		c.ch = wseclient.Dial(c.worker(), c.lease.DialInfo(b.Path), b.WebSocket, "", c)
	default:
		c.ch = websocket.Dial(c.worker(), c.lease.DialInfo(b.Path), b.WebSocket, "", c)
	}
}

func (c *connector) OnUnserved(error) {
	for _, b := range c.s.pool.Backends() {
		if len(b.Addrs()) == 0 {
			b.Failed(outage.ErrUnknownName, 0)
		}
	}
	c.dialLater()
}

// dialLater starts over with the first backend after the reconnect delay, or as soon as DNS has a new address.
func (c *connector) dialLater() {
	c.lease = c.s.pool.NewLease(upstream.Request{})
	redial := sync.OnceFunc(c.dial)
	c.worker().Loop.After(c.s.o.ReconnectDelay, redial)
	c.awaitNewAddress(c.addresses(), c.s.o.ReconnectDelay, redial)
}

// addressPoll is how often a disconnected connector checks the resolver's cache for new addresses.
const addressPoll = 250 * time.Millisecond

// awaitNewAddress polls the backends' addresses for up to the duration left. It calls the function then as soon as it
// finds an address that is not in known.
func (c *connector) awaitNewAddress(known []netip.AddrPort, left time.Duration, then func()) {
	if left <= addressPoll || c.stopped.Load() {
		return
	}
	c.worker().Loop.After(addressPoll, func() {
		if slices.ContainsFunc(c.addresses(), func(a netip.AddrPort) bool { return !slices.Contains(known, a) }) {
			then()
			return
		}
		c.awaitNewAddress(known, left-addressPoll, then)
	})
}

func (c *connector) addresses() (all []netip.AddrPort) {
	for _, b := range c.s.pool.Backends() {
		all = append(all, b.Addrs()...)
	}
	return all
}

// Connected implements [session.Receiver].
func (c *connector) Connected(ch session.Channel) {
	c.up = true
	c.s.markGap(&c.flow)
	c.lease.Connected(time.Since(c.began))
	if number := c.lease.Backend().Index + 1; c.loggedBackend != number {
		c.loggedBackend = number
		c.s.o.Logger.Info("back end connected", "addr", unixsock.Format(ch.RemoteAddr()))
	}
}

// Frame implements [session.Receiver].
func (c *connector) Frame(ch session.Channel, f *wsproto.Frame) {
	raw := c.backend().WebSocket == nil
	switch {
	case raw && !c.s.o.Bounds.none():
		c.splitErr = c.splitter.split(c.s.o.Bounds, f.Data, c.s.o.MaxPending, func(message []byte) { c.add(ch, wsproto.OpBinary, message) })
		if c.splitErr != nil {
			ch.Abort()
		}
		return
	case raw:
		if end := c.tears.observe(f.Data); end != "" {
			c.s.o.Logger.Warn("clients get parts of messages", "backend", c.lease.Backend().Summary().URI, "remedy", fmt.Sprintf("its messages seem to end with %q: say so by <kz:message.end>", end))
		}
	}
	c.assembly.frame(&c.gatherer, ch, f)
}

// Drained implements [session.Receiver].
func (c *connector) Drained(session.Channel) {}

// Closed implements [session.Receiver]: the connection was lost, or the dial failed. Clients stay connected. After a
// lost connection, the connector waits for the reconnect delay before it dials again.
func (c *connector) Closed(ch session.Channel, _ wsproto.Code, _ []byte) {
	c.gone(ch)
	cause := cmp.Or(c.splitErr, causeOf(c.ch))
	c.assembly.Release()
	c.ch, c.assembly, c.splitter, c.splitErr = nil, assembly{}, splitter{}, nil
	if !c.up {
		c.attempt().Fail(upstream.Unreachable, cause)
		return
	}
	c.lease.Release()
	c.lease.Endpoint().Failed(cause, 0)
	if c.stopped.Load() {
		return
	}
	c.up = false
	c.s.index.markDown()
	c.dialLater()
}

// causeOf returns why the connection to a backend has ended. Even a clean close is a failure, since the connection is
// meant to stay open.
func causeOf(ch session.Dialed) error {
	cause := ch.Cause()
	if cause == nil || errors.Is(cause, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return cause
}
