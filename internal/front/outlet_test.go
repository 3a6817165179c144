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
	if c.l.advance(6 * time.Second); c.w.Count() != 1 {
		t.Fatal("the session ended before the client had time to answer our CLOSE")
	}
	if c.l.advance(6 * time.Second); c.w.Count() != 0 {
		t.Error("the session outlives the close timeout")
	}
}
