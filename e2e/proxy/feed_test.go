//go:build linux

package proxy

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestFeedWithoutGaps: members are killed, drained and reloaded, and their clients miss nothing and hear nothing twice.
//
//ci:slow
//ci:must-run // subscribers miss nothing when members are killed
func TestFeedWithoutGaps(t *testing.T) {
	t.Parallel()
	t.Run("killed", func(t *testing.T) {
		t.Parallel()
		wantNoGaps(t, (*backend.FeedRig).Kills)
	})
	t.Run("drained", func(t *testing.T) {
		t.Parallel()
		wantNoGaps(t, func(r *backend.FeedRig, m *harness.Member) {
			m.Terminate()
			r.StartsAgain(m)
		})
	})
	t.Run("killed when all have been reloaded", func(t *testing.T) {
		harness.BothWays(t, func(t *testing.T) {
			wantNoGaps(t, func(r *backend.FeedRig, m *harness.Member) {
				for _, m := range r.Members {
					m.Reload()
				}
				r.Kills(m)
			})
		})
	})
}

// wantNoGaps applies disrupt to each member in turn, while clients follow a feed.
func wantNoGaps(t *testing.T, disrupt func(r *backend.FeedRig, m *harness.Member)) {
	r := backend.NewFeedRig(t, 5*time.Millisecond, 300*time.Millisecond)
	all := r.Follow(30, func() {
		for _, m := range r.Members {
			disrupt(r, m)
		}
	})
	t.Log(all)
	if all.Lost+all.Doubled+all.Strange > 0 {
		t.Errorf(integrity.Marker+"%v, %d strange; want none lost or doubled", all, all.Strange)
	}
	if all.Returns < 10 || all.Gaps > all.Returns/2 { // a busy machine may have had the members too far apart
		t.Errorf("%v: too little to show anything", all)
	}
}
