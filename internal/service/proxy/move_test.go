package proxy

import (
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// moves begins the handshake of a moving client at a service with a TCP backend.
func moves(t *testing.T) *asker {
	t.Helper()
	a := &asker{rig: newRig(t, Options{})}
	r := &session.Request{Client: &looptest.Conn{Remote: netip.MustParseAddrPort("192.0.2.1:5")}, Protocols: []string{"a"}}
	a.leave = a.s.HoldMove(a.w, r, func(answer *session.HandshakeResponse) { a.answer = answer })
	a.l.Advance(3 * subprotocolTimeout)
	if a.answer != nil {
		t.Fatalf("the client gets %+v while the backend is silent", a.answer)
	}
	return a
}

func TestMovingClientIsAcceptedWithItsBackend(t *testing.T) {
	a := moves(t)
	if a.s.IsProven() {
		t.Error("the service is proven before any connection")
	}
	a.last(1).Connect()
	if a.answer == nil || a.answer.Status != 101 || a.answer.Protocol != "a" || !a.s.IsProven() {
		t.Errorf("the client gets %+v; proven: %v", a.answer, a.s.IsProven())
	}
}

func TestMovingClientIsAcceptedWhenAnotherHasGotABackend(t *testing.T) {
	a := moves(t)
	a.joined()
	a.l.Advance(time.Second)
	c := a.begins()
	a.l.Dials[0].Connect()
	if c.text("hello"); a.l.Dials[0].Text() != "hello" {
		t.Errorf("its backend gets %q", a.l.Dials[0].Text())
	}
}

func TestMovingClientOfARefusingBackendIsClosedAtOnce(t *testing.T) {
	a := moves(t)
	a.last(1).Refuse()
	a.l.Settle()
	if c := a.begins(); len(c.closes) != 1 {
		t.Errorf("the client is closed with %v", c.closes)
	}
}
