package session

import (
	"testing"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/wsproto"
)

type panicService struct{}

func (panicService) Open(Channel, *Request) Receiver { panic("no") }

func TestPanicInOpenLeavesNoStream(t *testing.T) {
	w, _ := newTestWorker()
	route := &Route{Service: panicService{}}
	c := &tape{}
	func() {
		defer func() { _ = recover() }()
		w.AcceptStream(&Request{Client: c}, route, Raw, new(clientlimit.Claim))
	}()
	if c.handler != nil {
		c.handler.Closed(nil)
	}
	if w.Count() != 0 || route.Sessions() != 0 {
		t.Errorf("%d conversations left, route counts %d", w.Count(), route.Sessions())
	}
}

// A message that comes in pieces leaves as one datagram; what does not fit is cut.
func TestDatagramIsAMessage(t *testing.T) {
	w, l := newTestWorker()
	s := DialStream(w, DialInfo{Path: datagramPath{}}, Discard{})
	c := l.dials[0]
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Len: 5, Data: []byte("he")})
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Len: 5, Off: 2, Data: []byte("llo")})
	if c.sends != 0 {
		t.Errorf("%d datagrams before the message is complete", c.sends)
	}
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: 1, Data: []byte("!")})
	if got := string(c.take()); got != "hello!" || c.sends != 1 {
		t.Errorf("%q in %d datagrams", got, c.sends)
	}
	s.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 1 << 20, Data: make([]byte, MaxDatagram)})
	if c.sends != 2 {
		t.Errorf("%d datagrams: an endless message is held", c.sends)
	}
}
