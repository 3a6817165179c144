// Package datagrams serves clients and back ends by UDP: each client address is a conversation of its own, each
// datagram a message.
package datagrams

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/util/udp"
)

// maxClients bounds the client addresses of a udp accept; others are not heard.
const maxClients = 8192

// Options of a udp accept.
type Options struct {
	Log       *slog.Logger
	Engine    *engine.Engine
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
	Conn *udp.Port

	reader  reader
	inboxes []inbox // by loop index

	mu      sync.Mutex // guards the three below
	clients clientTable
	leaving bool // the socket is closed with the last conversation
	left    bool // it has been

	queued atomic.Int64 // sum of Client.queued
}

// Listen opens the socket of a udp accept.
func Listen(o Options) (*Socket, error) {
	conn, err := udp.Open(o.Accept, o.Interface)
	if err != nil {
		return nil, err
	}
	return newSocket(o, conn)
}

// newSocket takes ownership of conn. The port number chooses the loop that reads it, which spreads a gateway's sockets
// over its loops.
func newSocket(o Options, conn *udp.Socket) (*Socket, error) {
	port, err := udp.NewPort(conn)
	if err != nil {
		return nil, err
	}
	d := &Socket{Options: o, Conn: port, inboxes: make([]inbox, len(o.Workers))}
	d.reader.loop = o.Engine.Loop(int(port.Addr().Port()) % len(o.Workers))
	for i := range d.inboxes {
		d.inboxes[i] = inbox{d: d, loop: o.Engine.Loop(i)}
	}
	return d, nil
}

// Reconfigure gives the socket the route and the idle timeout of the next generation. The loops are parked meanwhile.
func (d *Socket) Reconfigure(o Options) {
	d.Route, d.Idle = o.Route, o.Idle
}

// Addr is where the socket listens.
func (d *Socket) Addr() netip.AddrPort { return d.Conn.Addr() }

// Discard closes a socket that was never started. Unlike Close, it frees the port before it returns.
func (d *Socket) Discard() { d.Conn.Close() }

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
	r := &d.reader
	p := &Client{d: d, addr: from.Remote, w: d.Workers[(r.loop.Index()+r.nextLoop)%len(d.Workers)].Worker}
	r.nextLoop = (r.nextLoop + 1) % len(d.Workers)
	p.setLocal(from.Local)
	d.clients.add(p)
	d.Counts.accepted.Add(1)
	d.Counts.open.Add(1)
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
	isUnused := d.isUnused()
	d.mu.Unlock()
	d.Counts.open.Add(-1)
	if isUnused {
		d.reader.loop.Post(d.closeIfUnused)
	}
}

// Leave closes the socket when no conversation needs it any more. New ones are
// not begun meanwhile: the route is unbound.
func (d *Socket) Leave() {
	d.mu.Lock()
	d.leaving = true
	d.mu.Unlock()
	d.reader.loop.Post(d.closeIfUnused)
}

// Stay undoes leave; false means that it is too late.
func (d *Socket) Stay() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leaving = false
	return !d.left
}

// isUnused reports whether the socket is leaving and has no clients. The caller must hold mu.
func (d *Socket) isUnused() bool { return d.leaving && d.clients.count == 0 }

// closeIfUnused runs on the reading loop. It holds mu while it closes the socket, so that the port is free when Stay
// fails.
func (d *Socket) closeIfUnused() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.reader.isWanted && d.isUnused() {
		d.left = true
		d.close()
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
