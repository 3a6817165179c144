package pacing

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestHandshakeIsQueuedWhileLaterOnesAreSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Handshakes
		h := s.Begin(netip.Addr{}, Limit{})
		time.Sleep(5 * time.Second)
		for _, step := range []struct {
			took     time.Duration
			isQueued bool
		}{{time.Millisecond, false}, {5 * time.Second, true}, {maxQueued, false}} {
			later := s.Begin(netip.Addr{}, Limit{})
			time.Sleep(step.took)
			if later.RecordResponse(true); h.IsQueued() != step.isQueued {
				t.Errorf("after a response in %v: queued %v", step.took, !step.isQueued)
			}
		}
	})
}

func TestOnlyRepeatedTimeoutsOfFirstMessagesAreReported(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, tt := range map[string]struct {
		interval, spread time.Duration
		isReported       bool
	}{
		"clients time out and retry":    {50 * time.Millisecond, 200 * time.Millisecond, true},
		"visitors leave a quiet feed":   {50 * time.Millisecond, 40 * time.Second, false},
		"one crowd leaves":              {time.Millisecond, 1, false},
		"a monitor connects repeatedly": {5 * time.Second, 1, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var f FirstMessages
			wasReported := false
			for range 1000 {
				time.Sleep(tt.interval)
				f.Unanswered(5*time.Second + time.Duration(random.Int64N(int64(tt.spread))))
				_, timeout := f.Status()
				wasReported = wasReported || timeout > 0
			}
			if wasReported != tt.isReported {
				t.Errorf("%s: reported %v", name, wasReported)
			}
		})
	}
}

func TestFixedLimitHoldsForClientsThatHaveOutwaitedTheAdaptiveOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Handshakes
		client := netip.MustParseAddr("192.0.2.1")
		limit := Limit{Fixed: 2, Adaptive: true, HasWaited: true, Waited: time.Minute}
		s.detector.mean = 100 * time.Millisecond
		s.Begin(client, limit)
		s.Begin(client, limit)
		time.Sleep(5 * time.Second)
		s.adaptive = newAdaptiveLimit(time.Now(), &s.detector)
		s.isLimited.Store(true)

		for range 20 {
			s.Begin(client, limit)
		}
		if _, pending := s.Status(); pending != 3 {
			t.Errorf("%d handshakes are pending, want the limit of 2 and one more in case those hang", pending)
		}
	})
}
