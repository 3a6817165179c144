package datagrams

import (
	"bytes"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/checked"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// A Client presents one remote address of a udp accept as a [session.Transport]. A datagram that the socket cannot send
// at once is dropped, so output is never pending. It belongs to its loop.
type Client struct {
	session.Unqueued
	d    *Socket
	addr netip.AddrPort
	w    *session.Worker

	handler session.Handler
	last    time.Time // the time of the last datagram in either direction
	held    [][]byte  // datagrams received while paused
	size    int       // the total size of held, in bytes
	paused  bool
	ended   bool

	queued atomic.Int64               // cost of the datagrams that are in the inbox, or held
	local  atomic.Pointer[netip.Addr] // see [udp.Flow.Local]; the reading loop may learn it later
}

func (c *Client) setLocal(a netip.Addr) { c.local.Store(&a) }

func (c *Client) flow() udp.Flow { return udp.Flow{Remote: c.addr, Local: *c.local.Load()} }

func (c *Client) open() {
	c.last = c.w.Loop.RunTime()
	req, claim, why := c.d.Workers[c.w.Index].AdmitStream(c, c.d.Route)
	if req == nil {
		if why == front.NoRoom {
			c.d.Counts.Full.Add(1)
		}
		c.handler = session.Ignore{}
		c.CloseFast()
		return
	}
	c.handler = c.w.AcceptStream(req, &c.d.Route.Route, session.Datagrams, claim)
	c.w.Loop.After(c.d.Idle, c.expire)
}

// expire ends the session if it has been idle for the socket's idle timeout, and otherwise rearms the timer.
func (c *Client) expire() {
	if c.ended {
		return
	}
	if left := c.d.Idle - c.w.Loop.RunTime().Sub(c.last); left > 0 {
		c.w.Loop.After(left, c.expire)
		return
	}
	if ch, ok := session.UnthrottledHandler(c.handler).(session.Channel); ok {
		session.Because(ch, session.ByIdling)
	}
	c.Close()
}

// receive passes data to the service, or holds a copy during a pause. The first datagram opens the session.
func (c *Client) receive(data []byte) {
	if c.handler == nil {
		c.open()
	}
	c.deliver() // held datagrams go first: the task that Resume posts may be queued behind this one
	if c.ended {
		return
	}
	c.last = c.w.Loop.RunTime()
	switch {
	case !c.paused:
		c.handler.Data(data)
	case c.exceedsRate(data):
		c.d.Counts.dropped.Add(1)
	default:
		c.hold(bytes.Clone(data))
	}
}

// Write implements [session.Transport].
func (c *Client) Write(b []byte) { c.Send(b) }

// Send implements [session.Transport]. It sends b as one datagram, or as several if b is too large for one.
func (c *Client) Send(b []byte) {
	if checked.Enabled {
		checked.Inspect(b)
	}
	if c.ended {
		return
	}
	c.last = c.w.Loop.RunTime()
	for datagram := range session.SplitDatagrams(b) {
		if err := c.d.Conn.Send(datagram, c.flow()); err == nil {
			c.d.Counts.bytesOut.Add(uint64(len(datagram)))
		} else {
			c.d.Counts.dropped.Add(1)
		}
	}
}

// Lend implements [session.Transport].
func (c *Client) Lend(b []byte) { c.Send(b) }

// Pause implements [session.Transport].
func (c *Client) Pause() { c.paused = true }

// Resume implements [session.Transport].
func (c *Client) Resume() {
	c.paused = false
	if len(c.held) > 0 {
		c.w.Loop.Post(c.deliver)
	}
}

func (c *Client) deliver() {
	for len(c.held) > 0 && !c.paused && !c.ended {
		c.handler.Data(c.takeHeld())
	}
}

// Close implements [session.Transport].
func (c *Client) Close() {
	if c.ended {
		return
	}
	for c.ended = true; len(c.held) > 0; {
		c.takeHeld()
	}
	c.d.forget(c)
	c.w.Loop.Post(func() { c.handler.Closed(nil) })
}

// CloseFast and Abort implement [session.Transport].
func (c *Client) CloseFast() { c.Close() }
func (c *Client) Abort()     { c.Close() }

// SetHandler implements [session.Transport].
func (c *Client) SetHandler(h session.Handler) { c.handler = h }

// RemoteAddr implements [session.Transport].
func (c *Client) RemoteAddr() netip.AddrPort {
	return netip.AddrPortFrom(c.addr.Addr().Unmap(), c.addr.Port())
}

var _ session.Transport = (*Client)(nil)
