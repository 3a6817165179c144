package pacing

import (
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// sampleInterval is the time between the requests that measure the latency of a healthy server.
const sampleInterval = 100 * time.Millisecond

// A sampler picks the requests that take a place among the [Handshakes]. Its times are monotonic.
type sampler struct {
	next, allUntil atomic.Int64
	isSlow         atomic.Bool // the latest response took minRise or more
}

func (s *sampler) takeAll() { s.allUntil.Store(monotonic.Now() + int64(limitHoldTime)) }

// Samples reports whether a request should be tracked with [Handshakes.Begin]. It is for requests that are too frequent to
// pay for a lock and an allocation each: a sample suffices until the server is slow or a client gives up.
func (s *Handshakes) Samples() bool {
	now, next := monotonic.Now(), s.sampler.next.Load()
	if s.IsLimited() || s.sampler.isSlow.Load() || now < s.sampler.allUntil.Load() {
		return true
	}
	return now >= next && s.sampler.next.CompareAndSwap(next, now+int64(sampleInterval))
}
