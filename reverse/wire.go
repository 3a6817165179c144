package reverse

import (
	"encoding/binary"
	"math/rand/v2"

	"github.com/valyala/bytebufferpool"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A Socket is the connection under a tunnel: an [engine.Conn], or TLS over one.
type Socket interface {
	session.Transport
	CloseWrite()
	Verify()
	Loop() *engine.Loop
	Move(to *engine.Loop, prefix []byte)
}

// A wire is a connection between two gateways as a stream of bytes, whether it is a WebSocket or not. It is the handler
// of its socket, and tells up of what happens: a Close frame as EOF.
type wire struct {
	Socket
	up session.Handler

	webSocket bool
	client    bool // we have dialled
	ending    bool // our direction has ended
	last      bool // the bytes that up is given end a message
	decoder   wsproto.Decoder
	control   []byte // of a control frame that has not arrived whole
	fault     error  // of the peer, for Closed

	moved func(*engine.Loop) // see moveTo
}

var (
	fromServers = wsproto.Limits{Client: true, MaxMessage: -1, NoUTF8: true}
	fromClients = wsproto.Limits{MaxMessage: -1, NoUTF8: true}
)

// Data implements [engine.Handler].
func (w *wire) Data(p []byte) {
	if !w.webSocket {
		w.up.Data(p)
		return
	}
	limits := &fromClients
	if w.client {
		limits = &fromServers
	}
	var f wsproto.Frame
	for len(p) > 0 && w.fault == nil {
		n, ok, err := w.decoder.Next(p, limits, &f)
		switch p = p[n:]; {
		case err != nil:
			w.fail(err)
		case !ok:
			return
		case !f.Op.Control():
			w.last = f.Last()
			w.up.Data(f.Data)
		default:
			if w.control = append(w.control, f.Data...); f.End() {
				w.obey(f.Op)
				w.control = w.control[:0]
			}
		}
	}
}

// obey answers a control frame.
func (w *wire) obey(op wsproto.Opcode) {
	switch op {
	case wsproto.OpClose:
		w.up.EOF()
	case wsproto.OpPing:
		if !w.Over() {
			w.frame(wsproto.OpPong, w.control, w.Write)
		}
	case wsproto.OpPong:
		if up, ok := w.up.(interface{ pong() }); ok {
			up.pong()
		}
	}
}

// EOF, Drained and Timeout implement [engine.Handler].
func (w *wire) EOF()     { w.up.EOF() }
func (w *wire) Drained() { w.up.Drained() }
func (w *wire) Timeout() { w.up.Timeout() }

// ReadsToEnd implements [engine.Finisher].
func (w *wire) ReadsToEnd() {}

// Closed implements [engine.Handler].
func (w *wire) Closed(err error) {
	if w.fault != nil {
		err = w.fault
	}
	w.up.Closed(err)
}

// Connected implements [engine.Connected].
func (w *wire) Connected() {
	if up, ok := w.up.(engine.Connected); ok {
		up.Connected()
	}
}

// fail resets the connection. up is told why by Closed.
func (w *wire) fail(err error) {
	if w.fault == nil {
		w.fault = err
	}
	w.Abort()
}

// say sends a copy of p at the end of the turn, as one message.
func (w *wire) say(p []byte) { w.frame(wsproto.OpBinary, p, w.Write) }

// sayNow does not wait for that, as the engine may stop in this turn.
func (w *wire) sayNow(p []byte) { w.frame(wsproto.OpBinary, p, w.Send) }

// ping asks the peer of a WebSocket for a sign of life.
func (w *wire) ping() { w.frame(wsproto.OpPing, nil, w.Write) }

// frame always copies: p may be where TLS above the tunnel has encrypted, and where that below is about to.
func (w *wire) frame(op wsproto.Opcode, p []byte, send func([]byte)) {
	if w.ending {
		return
	}
	b := bytebufferpool.Get()
	switch {
	case !w.webSocket:
		b.B = append(b.B, p...)
	case w.client:
		var mask [4]byte
		binary.LittleEndian.PutUint32(mask[:], rand.Uint32())
		b.B = wsproto.AppendMaskedFrame(b.B, op, p, mask)
	default:
		b.B = wsproto.AppendFrame(b.B, op, p)
	}
	send(b.B)
	bytebufferpool.Put(b)
}

// end ends our direction.
func (w *wire) end() {
	if w.webSocket {
		w.frame(wsproto.OpClose, binary.BigEndian.AppendUint16(nil, uint16(wsproto.CodeNormal)), w.Write)
	} else {
		w.CloseWrite()
	}
	w.ending = true
}

// leave closes the connection in order. Nobody is told of it any more.
func (w *wire) leave() {
	w.up = session.Ignore{}
	w.end()
	w.Close()
}

// drop resets it in the same way.
func (w *wire) drop() {
	w.up = session.Ignore{}
	w.Abort()
}

// moveTo goes on with then on a loop, which gives the wire its next handler. The peer has nothing to say meanwhile. If
// the connection ends before, lost is called instead, on either loop.
func (w *wire) moveTo(l *engine.Loop, then func(*engine.Loop), lost func()) {
	if w.Loop() == l {
		then(l)
		return
	}
	w.up, w.moved = moving{lost: lost, w: w}, then
	w.SetTimeout(0)
	w.Move(l, nil)
}

// Moved implements [engine.Moved].
func (w *wire) Moved(l *engine.Loop) {
	then := w.moved
	w.moved = nil
	then(l)
}

// moving handles a wire between two loops.
type moving struct {
	session.Ignore
	w    *wire
	lost func()
}

func (m moving) EOF() { m.w.Abort() }

func (m moving) Closed(error) {
	if m.lost != nil {
		m.lost()
	}
}
