package latency

import (
	"encoding/binary"
	"time"

	"github.com/kzfast/kzfast/internal/util/striped"
)

// A Histogram counts durations by bucket, as [Times] does. The zero value is ready, and safe for any
// goroutine; adding to it takes no lock.
type Histogram struct {
	counts [len(Bounds) + 1]striped.Counter[uint64]
	sum    striped.Counter[int64] // nanoseconds
}

// Add counts one duration.
func (h *Histogram) Add(d time.Duration) {
	h.counts[bucket(d)].Add(1)
	h.sum.Add(int64(d))
}

// Read gives the number in each bucket, with those above the last bound at the end, and
// the sum of all in seconds.
func (h *Histogram) Read() (counts []uint64, sum float64) {
	all, sum := h.Snapshot()
	return all[:], sum
}

// Snapshot is Read without an allocation.
func (h *Histogram) Snapshot() (counts [len(Bounds) + 1]uint64, sum float64) {
	for i := range h.counts {
		counts[i] = h.counts[i].Load()
	}
	return counts, time.Duration(h.sum.Load()).Seconds()
}

// Keep describes h for the new process: the sum in nanoseconds, then the number in
// each bucket.
func (h *Histogram) Keep() (b []byte) {
	b = binary.AppendVarint(nil, h.sum.Load())
	for i := range h.counts {
		b = binary.AppendUvarint(b, h.counts[i].Load())
	}
	return b
}

// Continue adds what Keep has described.
func (h *Histogram) Continue(b []byte) {
	sum, n := binary.Varint(b)
	if n <= 0 {
		return
	}
	h.sum.Add(sum)
	for i := range h.counts {
		b = b[n:]
		var count uint64
		if count, n = binary.Uvarint(b); n <= 0 {
			return
		}
		h.counts[i].Add(count)
	}
}
