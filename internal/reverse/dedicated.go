package reverse

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"net/netip"
	"os"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
)

// A dedicatedTunnel is a connection between two gateways that carries exactly one client. Before the client arrived, it
// was an [outerIdleConn] or an [innerIdleConn]. It is the handler of that connection, and the [engine.Carrier] of the
// socketless conn that the service uses.
type dedicatedTunnel struct {
	pinger
	shard   *shard
	name    *Name
	peer    Peer // set only at the outer gateway
	client  *engine.Carried
	in, out []byte // buffers for an incomplete datagram in each direction
}

// The optional interfaces that the carriers implement.
var (
	_ = []engine.SendingCarrier{(*dedicatedTunnel)(nil), (*stream)(nil)}
	_ = []engine.RetiringCarrier{(*stream)(nil)}
	_ = []engine.NamingCarrier{(*waiter)(nil)}
)

// A shard holds the per-loop state that [outerShard] and [innerShard] have in common. Only its loop may use it.
type shard struct {
	loop       *engine.Loop
	inactivity time.Duration
	dedicated  map[*dedicatedTunnel]struct{}
	orphans    streamSet // the streams that have outlived their link; see [stream.linkLost]
}

func newShard(l *engine.Loop, inactivity time.Duration) shard {
	return shard{l, inactivity, make(map[*dedicatedTunnel]struct{}), make(streamSet)}
}

// idleTimeout returns how long the peer of an idle connection may be silent. The Ping after half of that time keeps
// firewalls from dropping the connection.
func (sh *shard) idleTimeout() time.Duration { return cmp.Or(sh.inactivity, 50*time.Second) }

// newDedicated turns c into a dedicated tunnel. The caller must set the tunnel's client.
func (sh *shard) newDedicated(c *tunnelConn, name *Name, peer Peer) *dedicatedTunnel {
	t := &dedicatedTunnel{shard: sh, name: name, peer: peer}
	t.attach(c, t, sh.inactivity)
	sh.dedicated[t] = struct{}{}
	name.clients.Add(1)
	return t
}

// framesDatagrams reports whether each datagram travels as one WebSocket message, without its length prefix.
func (t *dedicatedTunnel) framesDatagrams() bool { return t.name.Datagrams && t.conn.webSocket }

// Data implements [session.Handler].
func (t *dedicatedTunnel) Data(p []byte) {
	t.handlePong()
	if t.framesDatagrams() {
		t.in = append(t.in, p...)
		if len(t.in) > session.MaxDatagram {
			t.conn.fail(fmt.Errorf("a datagram of more than %d bytes", session.MaxDatagram))
			return
		}
		if !t.conn.endOfMessage {
			return
		}
		p = append(binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(t.in)), uint16(len(t.in))), t.in...)
		t.in = t.in[:0]
	}
	t.client.Receive(p)
	if t.client.Unread() > 0 {
		t.conn.Pause()
	}
}

// EOF implements [session.Handler]. A WebSocket that ends without a Close frame counts as reset.
func (t *dedicatedTunnel) EOF() {
	if t.conn.webSocket && t.conn.HasEOF() {
		t.client.ReceiveReset()
		return
	}
	t.client.ReceiveEnd()
}

// LingerTime implements [engine.Lingerer], so that a peer that keeps writing to a closed client gets a reset. The delay
// gives the peer time to respond to the Close frame.
func (c *tunnelConn) LingerTime() (time.Duration, bool) { return 500 * time.Millisecond, c.hadClient }

// Drained and Closed implement [session.Handler].
func (t *dedicatedTunnel) Drained()         { t.client.Writable() }
func (t *dedicatedTunnel) Closed(err error) { t.client.Fail(cmp.Or(err, io.ErrUnexpectedEOF)) }

// HasBacklog implements [engine.Backlogger]. It reports whether the tunnel's client has unread data, which must still
// be delivered if the peer resets the connection.
func (c *tunnelConn) HasBacklog() bool {
	t, ok := c.handler.(*dedicatedTunnel)
	return ok && t.client != nil && t.client.Unread() > 0
}

// Timeout implements [session.Handler]. Silence does not count while reading is paused.
func (t *dedicatedTunnel) Timeout() {
	if t.client.Unread() > 0 {
		t.handlePong()
	}
	t.pinger.Timeout()
}

// Take implements [engine.Carrier].
func (t *dedicatedTunnel) Take(p []byte) (n int, ok bool) {
	switch {
	case t.conn.Congested():
		return 0, true
	case t.framesDatagrams():
		t.out = session.CutDatagrams(t.out, p, t.conn.write)
		return len(p), true
	}
	for ; n < len(p) && !t.conn.Congested(); n += maxDataSize { // split p, since KAAZING limits messages to 128 KiB
		t.conn.write(p[n:min(n+maxDataSize, len(p))])
	}
	return min(n, len(p)), true
}

// Delivered implements [engine.Carrier].
func (t *dedicatedTunnel) Delivered(int) {
	if t.client.Unread() == 0 {
		t.conn.Resume()
	}
}

// Release implements [engine.Carrier].
func (t *dedicatedTunnel) Release(reset bool) {
	delete(t.shard.dedicated, t)
	t.name.clients.Add(-1)
	if reset {
		t.conn.discard()
	} else {
		t.conn.hadClient = true
		t.conn.shutdown()
	}
}

// End, Addr and Lasts implement [engine.Carrier]. Lasts reports whether the client survives a reload.
func (t *dedicatedTunnel) End()                 { t.conn.halfClose() }
func (t *dedicatedTunnel) Addr() netip.AddrPort { return t.name.Addr }
func (t *dedicatedTunnel) Lasts() bool          { return t.conn.survivesReload() }

// Sending reports whether the connection has data that the peer has not received yet.
func (t *dedicatedTunnel) Sending() bool { return t.conn.Sending() }

// A pinger pings a WebSocket that has been silent for half of its timeout, and fails it after the other half.
type pinger struct {
	session.Ignore
	conn       *tunnelConn
	timeout    time.Duration // 0 means no timeout
	awaitsPong bool          // the next Timeout fails the connection
}

// attach makes h the handler of c and starts the timer. Raw connections have no Ping, and so no timeout.
func (p *pinger) attach(c *tunnelConn, h session.Handler, timeout time.Duration) {
	if !c.webSocket {
		timeout = 0
	}
	p.conn, p.timeout, p.awaitsPong, c.handler = c, timeout, false, h
	c.SetTimeout(timeout / 2)
}

// handlePong restarts the inactivity timer. It is also called when data arrives.
func (p *pinger) handlePong() {
	p.awaitsPong = false
	if p.timeout > 0 {
		p.conn.SetTimeout(p.timeout / 2)
	}
}

// Timeout implements [session.Handler].
func (p *pinger) Timeout() {
	if p.awaitsPong {
		p.conn.fail(os.ErrDeadlineExceeded)
		return
	}
	p.awaitsPong = true
	p.conn.ping()
	p.conn.SetTimeout(p.timeout / 2)
}
