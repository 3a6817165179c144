package session_test

import (
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

type panicService struct{}

func (panicService) Open(session.Channel, *session.Request) session.Receiver { panic("no") }

func TestPanicInOpenLeavesNoStream(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route := &session.Route{Service: panicService{}}
	c := &sessiontest.Tape{}
	func() {
		defer func() { _ = recover() }()
		w.AcceptStream(&session.Request{Client: c}, route, session.Raw, new(clientlimit.Claim))
	}()
	if c.Handler != nil {
		c.Handler.Closed(nil)
	}
	if w.Count() != 0 || route.Sessions() != 0 {
		t.Errorf("%d conversations left, route counts %d", w.Count(), route.Sessions())
	}
}

// A message that comes in pieces leaves as one datagram; what does not fit is cut.
func TestDatagramIsAMessage(t *testing.T) {
	w, l := sessiontest.NewWorker()
	s := session.DialStream(w, session.DialInfo{Path: sessiontest.DatagramPath{}}, session.Discard{})
	c := l.Dials[0]
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Len: 5, Data: []byte("he")})
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Len: 5, Off: 2, Data: []byte("llo")})
	if c.Sends != 0 {
		t.Errorf("%d datagrams before the message is complete", c.Sends)
	}
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: 1, Data: []byte("!")})
	if got := string(c.Take()); got != "hello!" || c.Sends != 1 {
		t.Errorf("%q in %d datagrams", got, c.Sends)
	}
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 1 << 20, Data: make([]byte, session.MaxDatagram)})
	if c.Sends != 2 {
		t.Errorf("%d datagrams: an endless message is held", c.Sends)
	}
}
