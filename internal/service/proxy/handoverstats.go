package proxy

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// A HandoverResult is the outcome of an attempt to move a connected client to another backend: success, or why it
// failed.
type HandoverResult uint8

const (
	moved         HandoverResult = iota
	timedOut                     // No backend was available in time.
	notReplayable                // A message was half sent, or the replay buffer lacks some.
	tooManyHops                  // Too many backends in a row have dropped the client; see maxHops.
	numResults
)

// String returns the label of a result in metrics.
func (r HandoverResult) String() string {
	return [...]string{"moved", "timeout", "too-much", "hops"}[r]
}

// logKeys are the keys of the results in the log.
var logKeys = [numResults]string{timedOut: "no_back_end", notReplayable: "half_done", tooManyHops: "in_circles"}

// HandoverStats counts handovers, in which a client stays connected while its backend is replaced, and logs them in
// batches. It is safe for any goroutine.
type HandoverStats struct {
	results  [numResults]atomic.Uint64
	replayed atomic.Uint64 // replayed counts the messages that were sent again.
	gaps     latency.Histogram
	lastLoop atomic.Int64 // lastLoop is the time of the last tooManyHops result, in Unix nanoseconds.

	mu    sync.Mutex // mu guards the following fields.
	log   *slog.Logger
	batch handoverBatch
	timer *time.Timer // timer logs the batch when it fires.
}

// A handoverBatch counts the moves of clients between backends that have not been logged yet.
type handoverBatch struct {
	begun      map[*upstream.BackendState]int // begun counts the handovers away from each backend.
	results    [numResults]int
	replayed   uint64 // replayed counts the resent messages. It is carried over until a batch has a result to log.
	longestGap time.Duration
}

// batchTime is how long handovers are collected before they are logged together.
const batchTime = time.Second

func (s *HandoverStats) setLogger(log *slog.Logger) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = log
}

func (s *HandoverStats) countBegun(from *upstream.BackendState, replayed uint64) {
	s.replayed.Add(replayed)
	s.addToBatch(func(b *handoverBatch) {
		if b.begun == nil {
			b.begun = make(map[*upstream.BackendState]int)
		}
		b.begun[from]++
		b.replayed += replayed
	})
}

func (s *HandoverStats) countMoved(gap time.Duration) {
	s.gaps.Add(gap)
	s.results[moved].Add(1)
	s.addToBatch(func(b *handoverBatch) {
		b.results[moved]++
		b.longestGap = max(b.longestGap, gap)
	})
}

func (s *HandoverStats) countClosed(why HandoverResult) {
	s.results[why].Add(1)
	if why == tooManyHops {
		s.lastLoop.Store(time.Now().UnixNano())
	}
	s.addToBatch(func(b *handoverBatch) { b.results[why]++ })
}

func (s *HandoverStats) addToBatch(add func(*handoverBatch)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	add(&s.batch)
	if s.timer == nil {
		s.timer = time.AfterFunc(batchTime, s.logBatch)
	}
}

func (s *HandoverStats) logBatch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := &s.batch
	for from, n := range b.begun {
		s.log.Info("back end hands over", "backend", from.Summary().URI, "clients", n)
	}
	s.timer, b.begun = nil, nil
	if b.results == [numResults]int{} {
		return
	}
	logf, closed := s.log.Info, 0
	var causes []any
	for why := moved + 1; why < numResults; why++ {
		if n := b.results[why]; n > 0 {
			logf, closed, causes = s.log.Warn, closed+n, append(causes, logKeys[why], n)
		}
	}
	attrs := []any{"moved", b.results[moved], "closed", closed, "longest", b.longestGap.Round(time.Millisecond).String(), "resent", b.replayed}
	logf("clients handed over", append(attrs, causes...)...)
	*b = handoverBatch{}
}

// stop cancels the timer that logs the current batch.
func (s *HandoverStats) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
}

// HandoverTotals are the counters of [HandoverStats].
type HandoverTotals struct {
	Results  [numResults]uint64
	Replayed uint64    // Replayed counts the messages that were sent again.
	LastLoop time.Time // LastLoop is when a client was last closed because one backend after another had dropped it, or zero.
}

// Totals returns the cumulative numbers of backend changes, by result, and of resent messages.
func (s *HandoverStats) Totals() HandoverTotals {
	t := HandoverTotals{Replayed: s.replayed.Load()}
	for i := range s.results {
		t.Results[i] = s.results[i].Load()
	}
	if at := s.lastLoop.Load(); at > 0 {
		t.LastLoop = time.Unix(0, at)
	}
	return t
}

// Gaps returns a histogram of how long clients waited between losing one backend and getting the next: the bucket
// counts and the sum of the waits, in the format of [latency.Histogram.Read].
func (s *HandoverStats) Gaps() (counts []uint64, sum float64) { return s.gaps.Read() }
