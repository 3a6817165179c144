// Package datagrams serves clients and back ends by UDP: each client address is a conversation of its own, each
// datagram a message.
package datagrams

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// maxClients bounds the client addresses of a udp accept; others are not heard.
const maxClients = 8192

// Options of a udp accept.
type Options struct {
	Log       *slog.Logger
	Tasks     *tasks.Group
	Route     *front.Route
	Accept    netip.AddrPort // whose port may be 0
	Interface string         // that it joins groups on; "" for the system's choice
	Idle      time.Duration  // of silence, after which a conversation ends
	Workers   []*front.Worker
	Counts    *Counts
}

// Socket is the socket of a udp accept. Each client address is a
// conversation of its own, on one loop; a datagram from it is a message, and
// what is sent to it is a datagram each.
type Socket struct {
	Options
	Conn *udp.Socket

	closing sync.Mutex // held until a close is complete, so that the port is free when Stay fails; taken before mu

	mu      sync.Mutex // guards the three below; a leaf of the lock order
	clients clientTable
	leaving bool // the socket is closed with the last conversation
	left    bool // it has been

	next   int          // loop of the next client; reading goroutine only
	warned time.Time    // of dropped datagrams; the same
	queued atomic.Int64 // sum of Client.queued
}

// Listen opens the socket of a udp accept.
func Listen(o Options) (*Socket, error) {
	conn, err := udp.Open(o.Accept, o.Interface)
	if err != nil {
		return nil, err
	}
	return &Socket{Options: o, Conn: conn}, nil
}

// Reconfigure gives the socket the route and the idle timeout of the next generation. The loops are parked meanwhile,
// and its reader is held.
func (d *Socket) Reconfigure(o Options) {
	d.Route, d.Idle = o.Route, o.Idle
}

// Addr is where the socket listens.
func (d *Socket) Addr() netip.AddrPort { return d.Conn.LocalAddr().(*net.UDPAddr).AddrPort() }

// Close ends all conversations.
func (d *Socket) Close() { d.Conn.Close() }

// Read is the one goroutine of the accept.
func (d *Socket) Read() {
	buf := make([]byte, session.MaxDatagram+1)
	for {
		err := d.Conn.Receive(buf, d.received)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			d.Log.Debug("datagram not read", "addr", d.Addr().String(), "err", err)
			tasks.Pause(d.Tasks.Ctx, 10*time.Millisecond)
		}
	}
}

// received gives a datagram to the loop of its client.
func (d *Socket) received(data []byte, from udp.Flow) {
	d.Counts.bytesIn.Add(uint64(len(data)))
	p := d.client(from)
	if p == nil {
		return
	}
	if !p.hasRoom(data) {
		d.overflowed(p)
		return
	}
	data = append([]byte(nil), data...)
	p.charge(costOf(data))
	p.w.Loop.Post(func() {
		p.receive(data)
		p.charge(-costOf(data))
	})
}

// client finds the conversation of a client address, or begins one; nil when
// there is no room or the service takes nobody.
func (d *Socket) client(from udp.Flow) *Client {
	d.mu.Lock()
	defer d.mu.Unlock()
	if p := d.clients.match(from); p != nil {
		return p
	}
	switch {
	case d.clients.count >= maxClients:
		d.Counts.Full.Add(1)
		return nil
	case d.left, d.Route.Unbound.Load(), d.Route.Draining.Load():
		d.Counts.Draining.Add(1)
		return nil
	}
	d.next = (d.next + 1) % len(d.Workers)
	p := &Client{d: d, addr: from.Remote, w: d.Workers[d.next].Worker}
	p.setLocal(from.Local)
	d.clients.add(p)
	d.Counts.accepted.Add(1)
	d.Counts.open.Add(1)
	p.w.Loop.Post(p.open)
	return p
}

// add lists a client of the old process.
func (d *Socket) add(p *Client) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clients.add(p)
	d.Counts.open.Add(1)
}

func (d *Socket) forget(p *Client) {
	d.mu.Lock()
	d.clients.remove(p)
	d.mu.Unlock()
	d.Counts.open.Add(-1)
	d.closeEmpty()
}

// Leave closes the socket when no conversation needs it any more. New ones are
// not begun meanwhile: the route is unbound.
func (d *Socket) Leave() {
	d.mu.Lock()
	d.leaving = true
	d.mu.Unlock()
	d.closeEmpty()
}

// Stay undoes leave; false means that it is too late.
func (d *Socket) Stay() bool {
	d.closing.Lock()
	defer d.closing.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leaving = false
	return !d.left
}

// closeEmpty closes a socket that is leaving and has no clients. Close waits for the reader, which may need mu.
func (d *Socket) closeEmpty() {
	d.closing.Lock()
	defer d.closing.Unlock()
	d.mu.Lock()
	isDue := d.leaving && d.clients.count == 0 && !d.left
	d.left = d.left || isDue
	d.mu.Unlock()
	if isDue {
		d.Conn.Close()
	}
}

// Counts are what a udp accept counts, whose clients are no connections of the engine.
type Counts struct {
	Draining, Full              atomic.Uint64 // clients that were turned away
	open                        atomic.Int64
	accepted, bytesIn, bytesOut atomic.Uint64
	dropped                     atomic.Uint64 // datagrams
}

// Emit is for a metrics.Source.
func (c *Counts) Emit(e metrics.Emitter, at string) {
	e.Value(metrics.ListenerConnections, float64(c.open.Load()), at, "udp")
	e.Value(metrics.ListenerConnectionsTotal, float64(c.accepted.Load()), at, "udp")
	e.Value(metrics.ListenerDatagramsDropped, float64(c.dropped.Load()), at)
	e.Value(metrics.WireBytes, float64(c.bytesIn.Load()), at, "in")
	e.Value(metrics.WireBytes, float64(c.bytesOut.Load()), at, "out")
}
