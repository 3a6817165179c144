//go:build linux

package congestion

import (
	"bufio"
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"

	"github.com/gobwas/ws"
)

// A webSocket is the transport of RFC 6455, with permessage-deflate if that was negotiated.
type webSocket struct {
	conn       net.Conn
	in         *bufio.Reader
	side       ws.State // ws.StateClientSide or ws.StateServerSide
	compresses bool

	// Owned by the reader.
	first   *ws.Header // of the message under way
	partial []byte
}

func (w *webSocket) receive() (event, error) {
	for {
		h, err := ws.ReadHeader(w.in)
		if err != nil {
			return event{}, err
		}
		if err := w.check(h); err != nil {
			return event{}, fmt.Errorf("%w: %w", errProtocol, err)
		}
		if h.OpCode.IsControl() {
			return w.readControl(h)
		}
		if w.first == nil {
			w.first, w.partial = &h, w.partial[:0]
		}
		if w.partial, err = w.appendPayload(w.partial, h); err != nil {
			return event{}, err
		}
		if !h.Fin {
			continue
		}
		e, isCompressed := event{op: w.first.OpCode, payload: w.partial}, w.first.Rsv1()
		if w.first = nil; isCompressed {
			e.payload, err = inflate(e.payload)
		}
		return e, err
	}
}

func (w *webSocket) check(h ws.Header) error {
	state := w.side
	if w.compresses {
		state = state.Set(ws.StateExtended)
	}
	if w.first != nil {
		state = state.Set(ws.StateFragmented)
	}
	if h.Length > 2*maxMessageBytes {
		return fmt.Errorf("frame of %d bytes", h.Length)
	}
	return ws.CheckHeader(h, state)
}

func (w *webSocket) readControl(h ws.Header) (event, error) {
	p, err := w.appendPayload(nil, h)
	e := event{op: h.OpCode, payload: p, code: ws.StatusNoStatusRcvd}
	if h.OpCode == ws.OpClose && len(p) >= 2 {
		e.code, _ = ws.ParseCloseFrameData(p)
	}
	return e, err
}

func (w *webSocket) appendPayload(to []byte, h ws.Header) ([]byte, error) {
	to = slices.Grow(to, int(h.Length))
	p := to[len(to):][:h.Length]
	if n, err := io.ReadFull(w.in, p); err != nil {
		return nil, fmt.Errorf("after %d of a frame's %d bytes: %w", n, h.Length, err)
	}
	if h.Masked {
		ws.Cipher(p, h.Mask, 0)
	}
	return to[:len(to)+len(p)], nil
}

func (w *webSocket) send(op ws.OpCode, payload []byte, fragments int, yield func() error) error {
	rsv := ws.Rsv(w.compresses, false, false)
	if w.compresses {
		payload = deflate(payload)
	}
	for ; fragments > 1; fragments-- {
		n := len(payload) / fragments
		if err := w.write(ws.Header{OpCode: op, Rsv: rsv}, payload[:n]); err != nil {
			return err
		}
		if err := yield(); err != nil {
			return err
		}
		op, rsv, payload = ws.OpContinuation, 0, payload[n:]
	}
	return w.write(ws.Header{OpCode: op, Rsv: rsv, Fin: true}, payload)
}

func (w *webSocket) control(op ws.OpCode, payload []byte) error {
	return w.write(ws.Header{OpCode: op, Fin: true}, payload)
}

func (w *webSocket) close(code ws.StatusCode) error {
	if code == ws.StatusNoStatusRcvd {
		return w.control(ws.OpClose, nil)
	}
	return w.control(ws.OpClose, ws.NewCloseFrameBody(code, ""))
}

// write sends a frame in one call of Write, so frames of several goroutines do not mix.
func (w *webSocket) write(h ws.Header, payload []byte) error {
	h.Length = int64(len(payload))
	if w.side.ClientSide() {
		h.Masked, h.Mask = true, ws.NewMask()
	}
	frame := bytes.NewBuffer(make([]byte, 0, ws.MaxHeaderSize+len(payload)))
	ws.WriteFrame(frame, ws.Frame{Header: h, Payload: payload})
	if h.Masked {
		ws.Cipher(frame.Bytes()[frame.Len()-len(payload):], h.Mask, 0)
	}
	_, err := w.conn.Write(frame.Bytes())
	return err
}

// finish leaves it to the server to end the TCP connection (RFC 6455 §7.1.1).
func (w *webSocket) finish() {
	if w.side.ServerSide() {
		closeWrite(w.conn)
	}
}

func (w *webSocket) abort() { closeSocket(w.conn) }

const (
	flushMarker = "\x00\x00\xff\xff"     // is left off each compressed message (RFC 7692 §7.2.1)
	finalBlock  = "\x01\x00\x00\xff\xff" // lets a flate reader end without an error
)

// A flate writer takes a megabyte and a reader 40 kB, which is too much to allocate for each message.
var (
	deflaters = sync.Pool{New: func() any { w, _ := flate.NewWriter(nil, flate.BestSpeed); return w }}
	inflaters = sync.Pool{New: func() any { return flate.NewReader(nil) }}
)

func deflate(p []byte) []byte {
	var out bytes.Buffer
	w := deflaters.Get().(*flate.Writer)
	defer deflaters.Put(w)
	w.Reset(&out)
	w.Write(p)
	w.Flush()
	return out.Bytes()[:out.Len()-len(flushMarker)]
}

func inflate(p []byte) ([]byte, error) {
	r := inflaters.Get().(io.Reader)
	defer inflaters.Put(r)
	r.(flate.Resetter).Reset(bytes.NewReader(append(p, flushMarker+finalBlock...)), nil)
	out, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errProtocol, err)
	}
	return out, nil
}
