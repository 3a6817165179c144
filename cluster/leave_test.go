//go:build !race

package cluster

import (
	"context"
	"testing"
	"time"
)

// A busy member may read a packet long before a stream that was sent earlier. It must still see a leave, not a failure.
func TestLeaveWaitsUntilItsRecordIsRead(t *testing.T) {
	simulate(t, 31, func(s *sim) {
		s.startAll(3)
		gone := memName(3)
		s.net.SetStreamDelay(flushBudget * 3 / 5)
		if err := s.nodes[gone].Leave(context.Background()); err != nil {
			t.Error(err)
		}
		s.kill(gone)
		s.within(time.Second, "leave seen by all", s.whole)
		for name, n := range s.nodes {
			if !n.lastGone(gone).Left {
				t.Errorf("%s took the leave for a failure", name)
			}
		}
	})
}

func TestLeaveGivesUpOnAMemberThatDoesNotRead(t *testing.T) {
	simulate(t, 32, func(s *sim) {
		s.startAll(3)
		s.net.SetStreamDelay(time.Hour)
		began := time.Now()
		if err := s.nodes[memName(3)].Leave(context.Background()); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > flushBudget+leaveBudget {
			t.Errorf("leaving took %v", took)
		}
	})
}
