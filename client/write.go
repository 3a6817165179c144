package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

var (
	errClosing     = errors.New("client: connection is closing")
	errUnconfirmed = errors.New("no answer to the Close frame")
)

// sendClose writes a Close frame; a peer that does not take it within Options.CloseTimeout is lost.
func (c *Conn) sendClose(code wsproto.Code, reason string) {
	ctx, cancel := context.WithTimeout(context.Background(), c.o.CloseTimeout)
	defer cancel()
	payload := wsproto.AppendClose(nil, code, []byte(reason)) // behind a header of two bytes
	_ = c.write(ctx, wsproto.OpClose, payload[2:])            // a broken connection has been ended by write
}

// write sends one frame. Long payloads leave in pieces of the scratch's size.
func (c *Conn) write(ctx context.Context, op wsproto.Opcode, payload []byte) error {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return ctx.Err()
	case <-c.done:
		return c.err
	}
	select {
	case <-c.done:
		return c.err
	default:
	}
	if ctx.Err() != nil {
		return ctx.Err() // and nothing has been written
	}
	if c.said {
		return errClosing
	}
	c.said = op == wsproto.OpClose
	release := c.cut(ctx)
	err := c.frame(op, payload)
	release()
	if err != nil && c.isLink() && ctx.Err() == nil {
		// The socket may still hold messages that the gateway no longer has. The reader ends the connection after them.
		c.said = true
		return err
	}
	if err != nil {
		c.lost(err)
		<-c.done
		return c.err
	}
	if c.said {
		c.hasSentClose.Store(true)
	}
	return nil
}

// cut makes writes fail when ctx ends, until release is called.
func (c *Conn) cut(ctx context.Context) (release func()) {
	if ctx.Done() == nil {
		return func() {}
	}
	fired := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		c.raw.SetWriteDeadline(time.Unix(1, 0))
		close(fired)
	})
	return func() {
		if !stop() {
			<-fired
			c.raw.SetWriteDeadline(time.Time{})
		}
	}
}

// minDeflate is from how many bytes on a message is compressed.
const minDeflate = 64

func (c *Conn) frame(op wsproto.Opcode, payload []byte) error {
	const piece = 32 << 10
	small := false
	if c.in.lim.RSV1 && !op.Control() && len(payload) >= minDeflate {
		if out := wsproto.Deflate(nil, payload); len(out) < len(payload) {
			payload, small = out, true
		}
	}
	var mask [4]byte
	n := rand.Uint32()
	mask[0], mask[1], mask[2], mask[3] = byte(n), byte(n>>8), byte(n>>16), byte(n>>24)
	c.out = wsproto.AppendMaskedHeader(c.out[:0], op, true, small, int64(len(payload)), mask)
	c.unsent.Store(int64(len(payload)))
	c.unread.Add(int64(len(payload)))
	for off := 0; ; off += piece {
		at := len(c.out)
		c.out = append(c.out, payload[off:min(off+piece, len(payload))]...)
		wsproto.Mask(c.out[at:], mask, int64(off))
		began := time.Since(c.born)
		if _, err := c.raw.Write(c.out); err != nil {
			return err
		}
		if time.Since(c.born)-began >= minBlocked {
			c.noteLife()
		}
		c.unsent.Store(int64(max(len(payload)-off-piece, 0)))
		if off+piece >= len(payload) {
			return nil
		}
		c.out = c.out[:0]
	}
}
