package session

import (
	"errors"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// The new process tells of the last fault as this one does.
func TestLastFaultGoesOn(t *testing.T) {
	loop := &looptest.Loop[Transport]{Time: time.Unix(1e9, 0)}
	before, after := NewWorker(loop, 0, 0), NewWorker(loop, 0, 0)
	c := before.Tally(nil, WebSockets).Counts
	c.LastFault, c.LastFaultAt = errors.New("connection reset by peer"), loop.Time
	kept := before.SnapshotCounters(func(*Route) int { return -1 })
	if k := kept[0].Counts; k.LastFault != nil || !k.LastFaultAt.IsZero() {
		t.Errorf("an image of the release before would read %v at %v", k.LastFault, k.LastFaultAt)
	}
	noRoute := func(int) *Route { return nil }
	after.RestoreCounters(kept, noRoute, func() {})
	if got := after.Tallies()[0]; got.LastFault == nil || got.LastFault.Error() != "connection reset by peer" || !got.LastFaultAt.Equal(loop.Time) {
		t.Errorf("got %v at %v", got.LastFault, got.LastFaultAt)
	}
}
