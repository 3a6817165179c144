package latency

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/striped"
)

// A Histogram counts durations by bucket, as [Times] does. The zero value is ready, and safe for any
// goroutine; adding to it takes no lock.
type Histogram struct {
	buckets atomic.Pointer[buckets] // nil while empty, as most histograms of a large configuration are
}

type buckets struct {
	counts [len(Bounds) + 1]striped.Counter[uint64]
	sum    striped.Counter[int64] // nanoseconds
}

// noBuckets is what an empty Histogram reads.
var noBuckets buckets

func (h *Histogram) readable() *buckets { return cmp.Or(h.buckets.Load(), &noBuckets) }

func (h *Histogram) writable() *buckets {
	if h.buckets.Load() == nil {
		h.buckets.CompareAndSwap(nil, new(buckets))
	}
	return h.buckets.Load()
}

// Add counts one duration.
func (h *Histogram) Add(d time.Duration) {
	all := h.writable()
	all.counts[bucket(d)].Add(1)
	all.sum.Add(int64(d))
}

// Read returns the count in each bucket and the sum of all durations in seconds. The last count is of durations above
// the last bound.
func (h *Histogram) Read() (counts []uint64, sum float64) {
	all, sum := h.Snapshot()
	return all[:], sum
}

// Snapshot is Read without an allocation.
func (h *Histogram) Snapshot() (counts [len(Bounds) + 1]uint64, sum float64) {
	all := h.readable()
	for i := range all.counts {
		counts[i] = all.counts[i].Load()
	}
	return counts, time.Duration(all.sum.Load()).Seconds()
}

// Encode encodes h for a binary upgrade: the sum in nanoseconds, then the count in each bucket.
func (h *Histogram) Encode() (b []byte) {
	all := h.readable()
	b = binary.AppendVarint(nil, all.sum.Load())
	for i := range all.counts {
		b = binary.AppendUvarint(b, all.counts[i].Load())
	}
	return b
}

// Continue adds to h the counts that Keep has encoded.
func (h *Histogram) Continue(b []byte) {
	sum, n := binary.Varint(b)
	if n <= 0 || slices.Max(b) == 0 { // an empty histogram needs no buckets
		return
	}
	all := h.writable()
	all.sum.Add(sum)
	for i := range all.counts {
		b = b[n:]
		var count uint64
		if count, n = binary.Uvarint(b); n <= 0 {
			return
		}
		all.counts[i].Add(count)
	}
}
