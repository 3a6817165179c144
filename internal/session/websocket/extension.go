package websocket

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// An extension is what a handshake agreed on with a client of the vendor
// (protocol.md §3.6, §3.7): ping and pong as text messages that a script
// can see, and a promise never to be silent for long.
type extension struct {
	granted   wsx.Extensions
	in        wsx.Receiver
	out       wsx.Sender
	lastWrite uint32 // ticks
	owedPing  bool   // to be sent when the message under way has ended
	owedPong  bool
}

// SupportedExtensions returns those of KAAZING's extensions that the WebSockets of r can use.
func SupportedExtensions(r *session.Route) wsx.Extensions {
	return wsx.Extensions{PingPong: true, Idle: r.Options.Inactivity}
}

// Negotiate returns the [SupportedExtensions] of r that the handshake in head offers.
func Negotiate(head *http1.Request, r *session.Route) wsx.Extensions {
	return wsx.Negotiate(head, SupportedExtensions(r))
}

// NestedProtocol is the subprotocol of a WebSocket in which a second handshake follows.
const NestedProtocol = wsx.Subprotocol

// AppendGreeting appends the message that tells a client with the query .kl=Y that it is not being redirected.
func AppendGreeting(dst []byte) []byte { return wsx.AppendContinue(dst) }

// AppendRedirect appends the message that redirects such a client to uri, and a Close frame. An empty uri says that no
// member is available.
func AppendRedirect(dst, uri []byte) []byte {
	return wsproto.AppendClose(wsx.AppendRedirect(dst, uri), wsproto.CodeNormal, nil)
}

// textPings reports whether ping and pong travel as text messages.
func (s *Conn) textPings() bool {
	return s.extra != nil && s.extra.ext != nil && s.extra.ext.granted.PingPong
}

// promises reports whether the client was promised never to wait long for us.
func (s *Conn) promises() bool {
	return s.extra != nil && s.extra.ext != nil && s.extra.ext.granted.Idle > 0
}

// quiet is how long we may still be silent towards the client.
func (e *extension) quiet(w *session.Worker) time.Duration {
	return e.granted.Idle - e.granted.Idle/4 - session.DurationOf(w.Ticks()-e.lastWrite)
}

// receive takes pings, pongs and escapes out of f and delivers what is left of it.
func (e *extension) receive(s *Conn, f *wsproto.Frame) {
	out := &s.loop().chunks
	n, signal, err := e.in.Next(f, out)
	if err != nil {
		s.Fail(err)
		return
	}
	if signal == wsx.Ping {
		e.owe(s, wsx.Pong)
	}
	for i := range out[:n] {
		s.recv.Frame(s, &out[i])
		if s.Discards() {
			return
		}
	}
}

// send escapes f.
func (e *extension) send(s *Conn, f *wsproto.Frame) {
	var out [2]wsproto.Frame
	n, escape := e.out.Next(f, &out)
	if escape {
		w := s.Worker()
		w.Out = wsx.AppendEscape(w.Out[:0])
		s.write(w.Out)
	}
	for i := range out[:n] {
		s.writeFrame(&out[i])
	}
	if e.owedPing || e.owedPong {
		e.pay(s)
	}
}

// owe sends a ping or pong now, or after the message under way.
func (e *extension) owe(s *Conn, signal wsx.Signal) {
	if signal == wsx.Ping {
		e.owedPing = true
	} else {
		e.owedPong = true
	}
	e.pay(s)
}

func (e *extension) pay(s *Conn) {
	if !e.out.Ready() || s.t.Congested() {
		return
	}
	w := s.Worker()
	w.Out = w.Out[:0]
	if e.owedPing {
		w.Out = wsx.AppendPing(w.Out)
	}
	if e.owedPong {
		w.Out = wsx.AppendPong(w.Out)
	}
	e.owedPing, e.owedPong = false, false
	s.write(w.Out)
}
