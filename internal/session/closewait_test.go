package session

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// Sending has the test say by pending whether the peer has received everything.
func (t *tape) Sending() bool { return t.pending > 0 }

func TestCloseTimeoutStartsWhenPeerHasCloseFrame(t *testing.T) {
	w, _ := newTestWorker()
	route, _ := echoRoute()
	c := upgraded(w, route)
	c.pending = 1
	w.CloseSome(1, wsproto.CodeGoingAway)
	for range 2 * maxAfterClose {
		c.data(masked(wsproto.OpText, true, []byte("ack")))
		c.handler.Timeout()
	}
	c.pending = 0
	if c.handler.Timeout(); c.closed || c.aborted {
		t.Fatal("the peer was not given the close timeout after it had received our Close frame")
	}
	if c.handler.Timeout(); !c.closed || c.aborted {
		t.Errorf("closed %v, aborted %v; want a close without a reset", c.closed, c.aborted)
	}
}

func TestEmulatedBackendGetsLastBytesSlowly(t *testing.T) {
	r, up, _ := opened(t)
	up.handler.(*requester).Connected()
	r.says(wsproto.OpBinary, "x")
	r.content(0)
	up.pending = 1
	r.e.Close(wsproto.CodeNormal, "")
	fireTimers := func() {
		r.l.now = r.l.now.Add(time.Minute)
		for _, timer := range r.l.timers {
			if fn := timer.fn; fn != nil {
				timer.fn = nil
				fn()
			}
		}
	}
	for range 5 {
		fireTimers()
	}
	if up.aborted {
		t.Fatal("cut while it was receiving")
	}
	up.pending = 0
	fireTimers()
	if fireTimers(); !up.aborted {
		t.Error("not cut although it has everything and does not answer")
	}
}
