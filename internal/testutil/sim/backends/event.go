//go:build linux

package backends

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// firstDrainedWave is the first wave that meets the event drain-all. The earlier ones fill the queues.
const firstDrainedWave = 3

// playEvent plays the operator. A command that coincides with a wave reaches the gateway while its loops handle that wave.
func (r *trial) playEvent() {
	r.sleepUntil(r.eventAt)
	if r.Is("event", "reload", "drain", "drain-all") {
		defer r.w.Host("gateway").Preempt(r.w.Rand)()
	}
	time.Sleep(3*delay + scenario.Between(r.w.Rand, 0, waveTime/4))
	switch r.Get("event") {
	case "reload":
		r.checkAccepted(r.gateway.Reload(r.config(true)))
	case "upgrade":
		r.checkAccepted(r.gateway.Upgrade())
	case "drain":
		r.drain(0, map[string]any{"deadline": "1s"}, 2*time.Second)
	case "drain-all":
		r.drainAll()
	}
}

// drainAll takes all backends out of rotation for a moment, just as each later wave of a surge arrives.
func (r *trial) drainAll() {
	var all sync.WaitGroup
	defer all.Wait()
	for range numWaves - firstDrainedWave {
		for i := range r.backends {
			all.Go(func() { r.drain(i, map[string]any{}, waveInterval/8) })
		}
		time.Sleep(waveInterval)
	}
}

// drain takes a backend out of rotation for a while, even if it is the last one.
func (r *trial) drain(index int, request map[string]any, duration time.Duration) {
	b := r.backends[index]
	uri := b.drainURI()
	request["backEnd"], request["force"] = uri, true
	b.isDraining = true
	r.checkAccepted(r.gateway.Admin(http.MethodPost, "/api/v1/backends/drain", request, nil))
	b.drainedAt = time.Now()
	time.Sleep(duration)
	b.drainedAt = time.Time{}
	// The command acts at once, but its response waits for a probe, and may come during the next drain.
	time.AfterFunc(2*promptDelay, func() { b.isDraining, b.undrainedAt = false, time.Now() })
	r.checkAccepted(r.gateway.Admin(http.MethodPost, "/api/v1/backends/undrain", map[string]any{"backEnd": uri}, nil))
}

// isDrainedAfter reports whether b is being drained, and was not yet at the given time.
func (b *backend) isDrainedAfter(t time.Time) bool {
	isConfirmed := !b.drainedAt.IsZero()
	return b.isDraining && (!isConfirmed || b.drainedAt.After(t))
}

// isAllDrained reports whether the gateway may have no backend in rotation.
func (r *trial) isAllDrained() bool {
	return !slices.ContainsFunc(r.backends, func(b *backend) bool { return !b.isDraining })
}

func (r *trial) checkAccepted(err error) {
	if err != nil {
		r.w.Failf("event-refused", "the %s fails: %v", r.Get("event"), err)
	}
}
