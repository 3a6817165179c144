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
	"github.com/kzfast/kzfast/session"
)

// A single is a tunnel that carries its one client, and the [engine.Carrier] of his conn. It belongs to its loop, and is
// the handler of its wire. Until the client is there, the tunnel is an [outerSpare] or an [innerSpare].
type single struct {
	watch
	name *Name
	peer Peer // outside
	conn *engine.Carried
	all  map[*single]struct{} // of its loop

	// Parts of datagrams, where each is a message of a WebSocket.
	in, out []byte
}

// newSingle takes w over. Its conn is still to be set.
func newSingle(w *wire, name *Name, peer Peer, inactivity time.Duration, all map[*single]struct{}) *single {
	s := &single{name: name, peer: peer, all: all}
	s.begin(w, s, inactivity)
	all[s] = struct{}{}
	name.clients.Add(1)
	return s
}

func (s *single) asMessages() bool { return s.name.Datagrams && s.wire.webSocket }

// Data implements [session.Handler].
func (s *single) Data(p []byte) {
	s.pong()
	if s.asMessages() {
		if s.in = append(s.in, p...); len(s.in) > session.MaxDatagram {
			s.wire.fail(fmt.Errorf("a datagram of more than %d bytes", session.MaxDatagram))
			return
		}
		if !s.wire.last {
			return
		}
		p = append(binary.BigEndian.AppendUint16(make([]byte, 0, 2+len(s.in)), uint16(len(s.in))), s.in...)
		s.in = s.in[:0]
	}
	if s.conn.Receive(p); s.conn.Unread() > 0 {
		s.wire.Pause()
	}
}

// EOF and Drained implement [session.Handler].
func (s *single) EOF()     { s.conn.ReceiveEnd() }
func (s *single) Drained() { s.conn.Writable() }

// Timeout implements [session.Handler]. The silence of a peer that is not read from means nothing.
func (s *single) Timeout() {
	if s.conn.Unread() > 0 {
		s.pong()
	}
	s.watch.Timeout()
}

// Closed implements [session.Handler].
func (s *single) Closed(err error) { s.conn.Fail(cmp.Or(err, io.ErrUnexpectedEOF)) }

// Take implements [engine.Carrier].
func (s *single) Take(p []byte) (n int, ok bool) {
	switch {
	case s.wire.Over():
		return 0, true
	case s.asMessages():
		s.out = session.CutDatagrams(s.out, p, s.wire.say)
		return len(p), true
	}
	for ; n < len(p) && !s.wire.Over(); n += maxData { // KAAZING Gateway takes messages of 128 KiB
		s.wire.say(p[n:min(n+maxData, len(p))])
	}
	return min(n, len(p)), true
}

// Delivered implements [engine.Carrier].
func (s *single) Delivered(int) {
	if s.conn.Unread() == 0 {
		s.wire.Resume()
	}
}

// Sending reports whether the other gateway has yet to receive something.
func (s *single) Sending() bool { return session.Sending(s.wire.Socket) }

// End implements [engine.Carrier].
func (s *single) End() { s.wire.end() }

// Release implements [engine.Carrier].
func (s *single) Release(reset bool) {
	delete(s.all, s)
	if s.name.clients.Add(-1); reset {
		s.wire.drop()
	} else {
		s.wire.leave()
	}
}

// Addr implements [engine.Carrier].
func (s *single) Addr() netip.AddrPort { return s.name.Addr }

// Lasts implements [engine.Carrier].
func (s *single) Lasts() bool { return s.wire.lasts() }

// spareSilence ends a tunnel that waits for a client, unless the configuration has a time of its own. The Ping after
// half of it keeps firewalls from forgetting the connection.
const spareSilence = 50 * time.Second

// A watch pings the peer of a WebSocket that is silent, and ends the connection if that goes on.
type watch struct {
	wire   *wire
	limit  time.Duration // 0: none
	halves int           // of it, without a sign of life
}

// begin makes up the handler of w.
func (a *watch) begin(w *wire, up session.Handler, limit time.Duration) {
	if a.wire, a.limit, a.halves, w.up = w, limit, 0, up; !w.webSocket {
		a.limit = 0
	}
	w.SetTimeout(a.limit / 2)
}

// pong notes a sign of life.
func (a *watch) pong() {
	if a.halves = 0; a.limit > 0 {
		a.wire.SetTimeout(a.limit / 2)
	}
}

// Timeout implements [session.Handler].
func (a *watch) Timeout() {
	if a.halves++; a.halves > 1 {
		a.wire.fail(os.ErrDeadlineExceeded)
		return
	}
	a.wire.ping()
	a.wire.SetTimeout(a.limit / 2)
}
