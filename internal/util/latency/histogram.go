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
	buckets atomic.Pointer[buckets] // nil while it is empty, as most of a large configuration's are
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

// Read gives the number in each bucket, with those above the last bound at the end, and
// the sum of all in seconds.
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

// Keep describes h for the new process: the sum in nanoseconds, then the number in
// each bucket.
func (h *Histogram) Keep() (b []byte) {
	all := h.readable()
	b = binary.AppendVarint(nil, all.sum.Load())
	for i := range all.counts {
		b = binary.AppendUvarint(b, all.counts[i].Load())
	}
	return b
}

// Continue adds what Keep has described.
func (h *Histogram) Continue(b []byte) {
	sum, n := binary.Varint(b)
	if n <= 0 || slices.Max(b) == 0 { // an empty one needs no buckets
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
