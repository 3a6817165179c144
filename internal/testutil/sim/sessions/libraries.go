//go:build linux

package sessions

import (
	"context"
	"errors"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto"
)

// A resumable is the link of the Go client, which acknowledges messages and replaces a lost connection by itself.
type resumable struct {
	conn           *client.Conn
	reason         string // in its Close frame
	receivedReason string
}

func (r *resumable) read(int) (piece, verdict) {
	m, err := r.conn.Read(context.Background())
	if err == nil {
		return piece{m.Data, true}, untold
	}
	if end, ok := errors.AsType[*client.CloseError](err); ok {
		r.receivedReason = end.Reason
		return piece{}, verdict(end.Code)
	}
	return piece{}, broken
}

func (r *resumable) write(message []byte) error {
	return r.conn.Write(context.Background(), client.Message{Data: message})
}

func (r *resumable) close(code verdict) error { return r.conn.Close(wsproto.Code(code), r.reason) }

func (r *resumable) finish() {}

// An emulated is the link of KAAZING's clients over WSE. It has no close codes, and discards messages once it has closed.
type emulated struct {
	conn      *vendorclient.Conn
	isClosing bool
}

func (e *emulated) read(int) (piece, verdict) {
	for {
		m, err := e.conn.Receive(context.Background())
		if end, ok := errors.AsType[*vendorclient.CloseError](err); ok {
			return piece{}, verdict(end.Code)
		}
		if !e.isClosing {
			return piece{m.Data, true}, untold
		}
	}
}

func (e *emulated) write(message []byte) error { return e.conn.Send(vendorclient.Binary(message)) }

func (e *emulated) close(code verdict) error {
	e.isClosing = true
	_ = e.conn.Close(int(code), "") // read returns the same verdict
	return nil
}

func (e *emulated) finish() {}
