//go:build linux

package sessions

import (
	"bufio"
	"io"
	"net"

	"github.com/gobwas/ws"
)

// A webSocket is a link that speaks RFC 6455 without a library's timers, and reads a long message in parts.
type webSocket struct {
	conn     net.Conn
	in       *bufio.Reader
	isClient bool
	opcode   ws.OpCode // of its messages
	onPong   func()

	header    ws.Header // of the data frame that is being read
	offset    int       // within that frame
	buffer    []byte
	turn      chan struct{} // holds a token while a frame is written
	pong      []byte        // the payload of the latest unanswered ping
	owesPong  bool
	hasClosed bool
}

func newWebSocket(conn net.Conn, in *bufio.Reader, isClient bool) *webSocket {
	if in == nil {
		in = bufio.NewReader(conn)
	}
	return &webSocket{conn: conn, in: in, isClient: isClient, opcode: ws.OpBinary, onPong: func() {}, turn: make(chan struct{}, 1)}
}

func (w *webSocket) read(limit int) (piece, verdict) {
	for w.offset == int(w.header.Length) {
		h, err := ws.ReadHeader(w.in)
		if err != nil {
			return piece{}, broken
		}
		if h.OpCode.IsData() {
			w.header, w.offset = h, 0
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
		w.onPong()
	case h.OpCode == ws.OpPing:
		if w.pong = payload; !w.owesPong {
			w.owesPong = true
			go w.answerPing()
		}
	case len(payload) == 0:
		return orderly
	default:
		code, _ := ws.ParseCloseFrameData(payload)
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

func (w *webSocket) write(message []byte) error { return w.writeFrame(w.opcode, message) }

func (w *webSocket) ping() error { return w.writeFrame(ws.OpPing, []byte("ping")) }

func (w *webSocket) close(code verdict) error { return w.closeWithReason(code, "") }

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
	w.turn <- struct{}{}
	defer func() { <-w.turn }()
	if w.hasClosed {
		return net.ErrClosed
	}
	w.hasClosed = op == ws.OpClose
	f := ws.NewFrame(op, true, payload)
	if w.isClient {
		f.Header.Masked, f.Header.Mask = true, ws.NewMask()
	}
	frame := ws.MustCompileFrame(f)
	if w.isClient {
		ws.Cipher(frame[len(frame)-len(payload):], f.Header.Mask, 0)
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
