package front

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// Sending has the test say by pending whether the client has received everything.
func (t *tape) Sending() bool { return t.pending > 0 }

func TestWSEWaitsForClientThatStillReads(t *testing.T) {
	c, _ := newWSE(t, "cbm", "")
	down := c.stream("", "")
	down.pending = 1
	c.w.CloseSome(10, wsproto.CodeGoingAway)
	for range 10 {
		c.l.advance(6 * time.Second)
	}
	down.pending = 0
	var waited time.Duration
	for ; c.w.Count() > 0 && waited < time.Minute; waited += time.Second {
		c.l.advance(time.Second)
	}
	if waited < 5*time.Second || waited > 8*time.Second {
		t.Errorf("the session ended %v after the client had our CLOSE, want the close timeout", waited)
	}
}
