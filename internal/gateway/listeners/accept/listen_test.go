package accept

import (
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A looplessConn is an accepted connection that belongs to no event loop.
type looplessConn struct{ *looptest.Conn }

func (looplessConn) Loop() *engine.Loop        { return nil }
func (looplessConn) Move(*engine.Loop, []byte) {}

// An immediate reset can fail the connect of a TCP check.
func TestResetOfARejectedStreamWaitsUnlessAtALimit(t *testing.T) {
	for why, want := range map[front.Reason]bool{
		front.Draining: true, front.NetworkDenied: true, front.Withdrawn: true, front.NoRoom: false, front.AtClientLimit: false,
	} {
		c := looplessConn{new(looptest.Conn)}
		if _, waits := rejectStream(c, why).(engine.Lingerer); waits != want || !c.Resets {
			t.Errorf("%v: reset: %v; after a wait: %v", why, c.Resets, waits)
		}
	}
}
