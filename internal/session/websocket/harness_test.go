package websocket

import (
	"reflect"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// echoService answers as service/echo does.
type echoService struct {
	session.Terminal
	opened int
	closed []wsproto.Code
}

func (e *echoService) Open(session.Channel, *session.Request) session.Receiver {
	e.opened++
	return e
}
func (e *echoService) Frame(ch session.Channel, f *wsproto.Frame) {
	ch.SendFrame(f)
	if ch.Congested() {
		ch.Pause()
	}
}
func (e *echoService) Drained(ch session.Channel) { ch.Resume() }
func (e *echoService) Closed(_ session.Channel, c wsproto.Code, _ []byte) {
	e.closed = append(e.closed, c)
}

// accept begins a conversation of route and returns its connection.
func accept(w *session.Worker, route *session.Route, u *session.Upgrade) *sessiontest.Tape {
	c := &sessiontest.Tape{}
	Accept(w, c, route, u)
	return c
}

func upgraded(w *session.Worker, route *session.Route) *sessiontest.Tape {
	return accept(w, route, &session.Upgrade{})
}

var mask = [4]byte{0x37, 0xFA, 0x21, 0x3D}

func masked(op wsproto.Opcode, fin bool, payload []byte) []byte {
	b := wsproto.AppendMaskedHeader(nil, op, fin, false, int64(len(payload)), mask)
	n := len(b)
	b = append(b, payload...)
	wsproto.Mask(b[n:], mask, 0)
	return b
}

func plain(op wsproto.Opcode, fin bool, payload []byte) []byte {
	return append(wsproto.AppendHeader(nil, op, fin, false, int64(len(payload))), payload...)
}

// private returns an unexported field of a struct of package session.
func private(pointer any, name string) reflect.Value {
	return reflect.ValueOf(pointer).Elem().FieldByName(name)
}
