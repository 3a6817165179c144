package upstream

import (
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const longTLSTimeout = 30 * time.Second

func TestTLSTimeoutAppliesWhereNoOtherEndpointCanTakeTheClient(t *testing.T) {
	for name, c := range map[string]struct {
		backends int
		options  Options
		prepare  func(second *Endpoint)
		want     []bool // HasAlternative for each attempt of a client whose handshakes all time out
	}{
		"one backend":    {backends: 1, want: []bool{false}},
		"three backends": {backends: 3, want: []bool{true, true, false}},
		"sticky client":  {backends: 3, options: Options{Policy: Hash}, want: []bool{true, false, false}},
		"other is down":  {backends: 2, prepare: func(e *Endpoint) { e.apply(connectionFailed) }, want: []bool{false, false}},
		"other is full":  {backends: 2, options: Options{Maximum: 1}, prepare: func(e *Endpoint) { e.addLeases(1) }, want: []bool{false}},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, c.backends, c.options)
			r.SetConnectTimeout(longTLSTimeout)
			for i := range r.off {
				r.off[i].Store(true)
			}
			if c.prepare != nil {
				c.prepare(r.Endpoints()[1])
			}
			var got []bool
			for l := r.NewLease(Request{Key: 1}); l.Acquire() == nil; l.Fail(os.ErrDeadlineExceeded) {
				got = append(got, l.DialInfo(nil).HasAlternative)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestProbeWaitsForTLSAsLongAsAClient(t *testing.T) {
	for name, c := range map[string]struct {
		backends int
		isActive bool
		want     time.Duration
	}{
		"only backend":         {1, false, longTLSTimeout},
		"beside a healthy one": {2, false, defaultProbeTimeout},
		"active check":         {2, true, longTLSTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, c.backends, Options{ProbeTimeout: longTLSTimeout, ActiveChecks: c.isActive})
			if got := r.health.probeTimeout(r.Endpoints()[0]); got != c.want {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
		})
	}
}
