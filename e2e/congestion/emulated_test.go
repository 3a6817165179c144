//go:build linux

package congestion

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
)

// An emulation is the transport of KAAZING's clients over WSE. It has no fragments, no pings of the application, and no
// close codes: an orderly end is 1005.
type emulation struct {
	conn      *vendorclient.Conn
	isClosing atomic.Bool // the library discards messages from then on
}

func (e *emulation) receive() (event, error) {
	for {
		m, err := e.conn.Receive(context.Background())
		end, _ := errors.AsType[*vendorclient.CloseError](err)
		switch {
		case end != nil && ws.StatusCode(end.Code) != ws.StatusAbnormalClosure:
			return event{op: ws.OpClose, code: ws.StatusCode(end.Code)}, nil
		case err != nil:
			return event{}, err
		case e.isClosing.Load():
		case m.Text:
			return event{op: ws.OpText, payload: m.Data}, nil
		default:
			return event{op: ws.OpBinary, payload: m.Data}, nil
		}
	}
}

func (e *emulation) send(op ws.OpCode, payload []byte, _ int, _ func() error) error {
	return e.conn.Send(vendorclient.Message{Text: op == ws.OpText, Data: payload})
}

func (e *emulation) control(ws.OpCode, []byte) error { return errors.ErrUnsupported }

func (e *emulation) close(code ws.StatusCode) error {
	e.isClosing.Store(true)
	e.conn.Close(int(code), "")
	return nil
}

func (e *emulation) finish() {}

func (e *emulation) abort() {
	e.isClosing.Store(true)
	e.conn.Abort()
}
