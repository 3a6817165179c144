package memory

import (
	"math"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"
)

func TestCollectorGivesWayOnlyDuringAStorm(t *testing.T) {
	const calm = 50
	defer debug.SetGCPercent(debug.SetGCPercent(calm))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	synctest.Test(t, func(t *testing.T) {
		p, done := newPacer(), make(chan struct{})
		defer close(done)
		go p.Run(done, calm)
		for _, phase := range []struct{ perSecond, want int }{{50, calm}, {1000, stormPercent}, {50, calm}} {
			for range 3 * phase.perSecond {
				p.CountHandshake()
				time.Sleep(time.Second / time.Duration(phase.perSecond))
			}
			synctest.Wait()
			gogc := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			metrics.Read(gogc)
			if got := int(gogc[0].Value.Uint64()); got != phase.want {
				t.Errorf("GOGC is %d at %d handshakes a second, want %d", got, phase.perSecond, phase.want)
			}
		}
	})
}

func TestStormGarbageStaysWithinTheLimit(t *testing.T) {
	const mib = 1 << 20
	for _, tt := range []struct {
		live, room int64
		want       int
	}{{10 * mib, math.MaxInt64, stormPercent}, {256 * mib, math.MaxInt64, 100}, {20 * mib, 80 * mib, 100}, {mib, 16 * mib, 100}, {90 * mib, 10 * mib, 0}} {
		if got := stormGCPercent(tt.live, tt.room); got != tt.want {
			t.Errorf("%d MiB live, %d MiB of room: GOGC %d, want %d", tt.live/mib, tt.room/mib, got, tt.want)
		}
	}
}
