package client

import (
	"errors"
	"net"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/wsproto"
)

// readBytes is the size of a connection's receive buffer.
const readBytes = 4 << 10

var errUTF8 = errors.New("compressed text is not UTF-8")

// A reader turns the bytes of a connection into messages and control frames.
// It keeps its state across a read deadline that passes.
type reader struct {
	raw   net.Conn
	dec   wsproto.Decoder
	lim   wsproto.Limits
	buf   []byte
	rest  []byte // received and not yet decoded; the start of buf, or what came with the handshake
	op    wsproto.Opcode
	small bool // the message is compressed
	data  []byte
	ctl   []byte
	heard func()

	isMidway atomic.Bool // it waits for the rest of a message; read by any goroutine
}

// next blocks until a whole message or control frame is there. The caller owns
// data. err is a [*wsproto.CloseError] when the peer broke the protocol.
func (r *reader) next() (op wsproto.Opcode, data []byte, err error) {
	for {
		for len(r.rest) > 0 {
			var f wsproto.Frame
			n, ok, err := r.dec.Next(r.rest, &r.lim, &f)
			r.rest = r.rest[n:]
			if err != nil {
				return 0, nil, err
			}
			if ok && r.take(&f) {
				return r.done(f.Op)
			}
		}
		r.isMidway.Store(r.data != nil)
		n, err := r.raw.Read(r.buf)
		r.rest = r.buf[:n]
		if n > 0 {
			r.heard()
		} else if err != nil {
			return 0, nil, err
		}
	}
}

// take adds a chunk and reports whether it completes something.
func (r *reader) take(f *wsproto.Frame) bool {
	if f.Op.Control() {
		r.ctl = append(r.ctl, f.Data...)
		return f.End()
	}
	if f.Op != wsproto.OpContinuation {
		r.op, r.small = f.Op, f.RSV1
	}
	if r.data == nil {
		// The length announced may be a lie: let what arrives prove it.
		r.data = slices.Grow([]byte{}, int(min(f.Len, 16*readBytes)))
	}
	r.data = append(r.data, f.Data...)
	return f.Last()
}

func (r *reader) done(op wsproto.Opcode) (_ wsproto.Opcode, data []byte, err error) {
	if op.Control() {
		data, r.ctl = r.ctl, nil
		return op, data, nil
	}
	data, r.data = r.data, nil
	if r.small {
		data, err = wsproto.Inflate(nil, data, r.lim.MaxMessage)
		if err == nil && r.op == wsproto.OpText && !wsproto.ValidText(data) {
			err = &wsproto.CloseError{Code: wsproto.CodeInvalidPayload, Err: errUTF8}
		}
	}
	return r.op, data, err
}
