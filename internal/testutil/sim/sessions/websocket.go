//go:build linux

package sessions

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"time"

	"github.com/gobwas/ws"
)

// A webSocket is a link that speaks RFC 6455 without a library's timers, and reads a long message in parts.
type webSocket struct {
	conn     net.Conn
	in       *bufio.Reader
	isClient bool
	opcode   ws.OpCode // of its messages
	onPong   func()
	dialect  dialect // as negotiated

	header    ws.Header // of the data frame that is being read
	offset    int       // within that frame
	buffer    []byte
	turn      chan struct{} // holds a token while a frame is written
	pong      []byte        // the payload of the latest unanswered ping
	owesPong  bool
	hasClosed bool

	receivedReason string // in the other end's Close frame

	first       ws.Header // of the message that is being read
	isInMessage bool      // a further fragment must follow
	inflater    io.ReadCloser
	inflated    bytes.Buffer // what is left of a compressed message
	heardAt     time.Time    // when the latest message ended
	isGreeted   bool         // the gateway has confirmed that it knows heartbeats
}

func newWebSocket(conn net.Conn, in *bufio.Reader, isClient bool) *webSocket {
	if in == nil {
		in = bufio.NewReader(conn)
	}
	return &webSocket{conn: conn, in: in, isClient: isClient, opcode: ws.OpBinary, onPong: func() {}, turn: make(chan struct{}, 1)}
}

// readFrame returns the next bytes of a data frame.
func (w *webSocket) readFrame(limit int) (piece, verdict) {
	for w.offset == int(w.header.Length) {
		h, err := ws.ReadHeader(w.in)
		if err != nil {
			return piece{}, broken
		}
		if h.OpCode.IsData() {
			if !w.beginFrame(h) {
				return piece{}, violation
			}
			break
		}
		if v := w.readControl(h); v != untold {
			return piece{}, v
		}
	}
	data := grow(&w.buffer, min(limit, int(w.header.Length)-w.offset))
	n, err := w.in.Read(data)
	if n == 0 && err != nil {
		return piece{}, broken
	}
	if w.header.Masked {
		ws.Cipher(data[:n], w.header.Mask, w.offset)
	}
	w.offset += n
	return piece{data[:n], w.header.Fin && w.offset == int(w.header.Length)}, untold
}

// beginFrame reports whether a data frame may come next (RFC 6455 §5.4, RFC 7692 §6.1).
func (w *webSocket) beginFrame(h ws.Header) bool {
	isFirst := h.OpCode != ws.OpContinuation
	if isFirst == w.isInMessage {
		return false
	}
	if isFirst {
		w.first = h
	}
	w.header, w.offset = h, 0
	w.isInMessage = !h.Fin
	mayBeDeflated := isFirst && w.dialect.deflates
	return mayBeDeflated || !h.Rsv1()
}

func (w *webSocket) readControl(h ws.Header) verdict {
	payload := make([]byte, min(h.Length, ws.MaxControlFramePayloadSize))
	if _, err := io.ReadFull(w.in, payload); err != nil {
		return broken
	}
	if h.Masked {
		ws.Cipher(payload, h.Mask, 0)
	}
	switch {
	case h.OpCode == ws.OpPong:
		if string(payload) != fragmentPing {
			w.onPong()
		}
	case h.OpCode == ws.OpPing:
		if w.pong = payload; !w.owesPong {
			w.owesPong = true
			go w.answerPing()
		}
	case len(payload) == 0:
		return orderly
	default:
		code, reason := ws.ParseCloseFrameData(payload)
		w.receivedReason = reason
		return verdict(code)
	}
	return untold
}

// answerPing has a goroutine of its own, so that a blocked write does not stop the reading.
func (w *webSocket) answerPing() {
	w.turn <- struct{}{}
	<-w.turn
	w.owesPong = false
	_ = w.writeFrame(ws.OpPong, w.pong) // the reader notices a lost connection
}

func (w *webSocket) ping() error { return w.writeFrame(ws.OpPing, []byte("ping")) }

func (w *webSocket) close(code verdict) error { return w.closeWithReason(code, w.dialect.reason) }

func (w *webSocket) closeWithReason(code verdict, reason string) error {
	if w.owesPong {
		w.answerPing()
	}
	if code == orderly {
		return w.writeFrame(ws.OpClose, nil)
	}
	return w.writeFrame(ws.OpClose, ws.NewCloseFrameBody(ws.StatusCode(code), reason))
}

func (w *webSocket) writeFrame(op ws.OpCode, payload []byte) error {
	return w.send(ws.NewFrame(op, true, payload), 0)
}

// send writes a frame, and stalls after a share of its bytes unless that is 0.
func (w *webSocket) send(f ws.Frame, stallsAt float64) error {
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	if w.hasClosed {
		return net.ErrClosed
	}
	w.hasClosed = f.Header.OpCode == ws.OpClose
	if w.isClient {
		f.Header.Masked, f.Header.Mask = true, ws.NewMask()
	}
	frame := ws.MustCompileFrame(f)
	if w.isClient {
		ws.Cipher(frame[len(frame)-len(f.Payload):], f.Header.Mask, 0)
	}
	if stallsAt > 0 {
		n := int(stallsAt*float64(len(frame))) + 1
		if _, err := w.conn.Write(frame[:n]); err != nil {
			return err
		}
		time.Sleep(stallTime)
		frame = frame[n:]
	}
	_, err := w.conn.Write(frame)
	return err
}

// finish has the server end the TCP connection first (RFC 6455 §7.1.1).
func (w *webSocket) finish() {
	if !w.isClient {
		_ = closeWrite(w.conn) // the read fails too
	}
	_, _ = io.Copy(io.Discard, w.in) // any end will do
	w.conn.Close()
}

// grow returns n bytes of a buffer that is reused.
func grow(buffer *[]byte, n int) []byte {
	if len(*buffer) < n {
		*buffer = make([]byte, n)
	}
	return (*buffer)[:n]
}
