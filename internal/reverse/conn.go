package reverse

import (
	"cmp"
	"encoding/binary"
	"math/rand/v2"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A Socket is the connection under a tunnel: an [engine.Conn], or TLS over one.
type Socket interface {
	session.Transport
	Keep() (engine.Kept, bool)
	Loop() *engine.Loop
	Move(to *engine.Loop, prefix []byte)
}

// A tunnelConn presents a connection between two gateways as a byte stream, whether it is raw or a WebSocket. It is the
// [engine.Handler] of its socket and forwards events to its own handler, which changes as the connection goes from
// handshake to tunnel. A Close frame is forwarded as EOF.
type tunnelConn struct {
	Socket
	handler session.Handler

	webSocket    bool
	client       bool // this side dialed, and masks its frames
	writeClosed  bool
	hadClient    bool // the connection was a dedicated tunnel whose client has closed
	endOfMessage bool // the bytes being passed to the handler end a WebSocket message
	decoder      wsproto.Decoder
	control      []byte // payload of an incomplete control frame
	err          error  // the first error passed to fail

	afterMove func() // called on the new loop when a moveTo completes
}

var (
	clientLimits = wsproto.Limits{Client: true, MaxMessage: -1, NoUTF8: true}
	serverLimits = wsproto.Limits{MaxMessage: -1, NoUTF8: true}
)

// Data implements [engine.Handler].
func (c *tunnelConn) Data(p []byte) {
	if !c.webSocket {
		c.handler.Data(p)
		return
	}
	limits := &serverLimits
	if c.client {
		limits = &clientLimits
	}
	var f wsproto.Frame
	for len(p) > 0 && c.err == nil {
		n, ok, err := c.decoder.Next(p, limits, &f)
		p = p[n:]
		switch {
		case err != nil:
			c.fail(err)
		case !ok:
			return
		case !f.Op.Control():
			c.endOfMessage = f.Last()
			c.handler.Data(f.Data)
		default:
			c.control = append(c.control, f.Data...)
			if f.End() {
				c.handleControl(f.Op)
				c.control = c.control[:0]
			}
		}
	}
}

func (c *tunnelConn) handleControl(op wsproto.Opcode) {
	switch op {
	case wsproto.OpClose:
		c.handler.EOF()
	case wsproto.OpPing:
		if !c.Congested() {
			c.writeFrame(wsproto.OpPong, c.control, c.Write)
		}
	case wsproto.OpPong:
		if h, ok := c.handler.(interface{ handlePong() }); ok {
			h.handlePong()
		}
	}
}

// EOF, Drained and Timeout implement [engine.Handler]. ReadsToEnd implements [engine.Finisher].
func (c *tunnelConn) EOF()        { c.handler.EOF() }
func (c *tunnelConn) Drained()    { c.handler.Drained() }
func (c *tunnelConn) Timeout()    { c.handler.Timeout() }
func (c *tunnelConn) ReadsToEnd() {}

// Closed implements [engine.Handler].
func (c *tunnelConn) Closed(err error) { c.handler.Closed(cmp.Or(c.err, err)) }

// Connected implements [engine.Connected].
func (c *tunnelConn) Connected() {
	if h, ok := c.handler.(engine.Connected); ok {
		h.Connected()
	}
}

// write queues p as one message, to be flushed at the end of the loop's turn.
func (c *tunnelConn) write(p []byte) { c.writeFrame(wsproto.OpBinary, p, c.Write) }

func (c *tunnelConn) ping() { c.writeFrame(wsproto.OpPing, nil, c.Write) }

// writeFrame passes p to send, wrapped in a frame if the connection is a WebSocket. It always copies p, because TLS
// inside the tunnel and TLS around the tunnel encrypt into the same buffer.
func (c *tunnelConn) writeFrame(op wsproto.Opcode, p []byte, send func([]byte)) {
	if c.writeClosed {
		return
	}
	b := buffers.Get(wsproto.MaxHeader + len(p))
	switch {
	case !c.webSocket:
		b.B = append(b.B, p...)
	case c.client:
		var mask [4]byte
		binary.LittleEndian.PutUint32(mask[:], rand.Uint32())
		b.B = wsproto.AppendMaskedFrame(b.B, op, p, mask)
	default:
		b.B = wsproto.AppendFrame(b.B, op, p)
	}
	send(b.B)
	buffers.Put(b)
}

// halfClose ends the sending direction.
func (c *tunnelConn) halfClose() {
	if c.webSocket {
		c.writeFrame(wsproto.OpClose, binary.BigEndian.AppendUint16(nil, uint16(wsproto.CodeNormal)), c.Write)
	} else {
		c.CloseWrite()
	}
	c.writeClosed = true
}

// shutdown closes the connection gracefully, without notifying the handler.
func (c *tunnelConn) shutdown() {
	c.handler = session.Ignore{}
	c.halfClose()
	c.Close()
}

// discard resets the connection without notifying the handler.
func (c *tunnelConn) discard() {
	c.handler = session.Ignore{}
	c.Abort()
}

// fail resets the connection and has the handler's Closed called with err.
func (c *tunnelConn) fail(err error) {
	c.err = cmp.Or(c.err, err)
	c.Abort()
}

// moveTo hands the connection to loop l and calls done there, which must set the next handler. The peer must be waiting
// for a response meanwhile. If the connection closes first, lost is called instead, on either loop.
func (c *tunnelConn) moveTo(l *engine.Loop, done, lost func()) {
	if c.Loop() == l {
		done()
		return
	}
	c.handler, c.afterMove = inTransit{conn: c, lost: lost}, done
	c.SetTimeout(0)
	c.Move(l, nil)
}

// Moved implements [engine.Moved].
func (c *tunnelConn) Moved(*engine.Loop) {
	done := c.afterMove
	c.afterMove = nil // done may move the connection again
	done()
}

// inTransit is the handler of a connection while it moves from one loop to another.
type inTransit struct {
	session.Ignore
	conn *tunnelConn
	lost func()
}

func (t inTransit) EOF()         { t.conn.Abort() }
func (t inTransit) Closed(error) { t.lost() }

// A stepReader buffers the input of a handshake and parses it one message at a time.
type stepReader struct {
	buf  []byte
	step func(p []byte) (n int, err error) // consumes the next message, or returns 0 if p is incomplete
}

// feed runs steps until the input is used up, a step fails, or a step gives c to another handler.
func (r *stepReader) feed(c *tunnelConn, p []byte) {
	r.buf = append(r.buf, p...)
	for h := c.handler; c.handler == h && r.step != nil && c.err == nil; {
		n, err := r.step(r.buf)
		if err != nil {
			c.fail(err)
		}
		if n == 0 {
			return
		}
		r.buf = r.buf[n:]
	}
	r.buf = nil
}
