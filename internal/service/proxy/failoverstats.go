package proxy

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/latency"
)

// A FailoverResult is what has become of a client whose backend has ended.
type FailoverResult uint8

const (
	moved         FailoverResult = iota
	timedOut                     // no backend was available in time
	notReplayable                // a message was half sent, or the replay buffer lacks some
	tooManyHops                  // see maxHops
	numResults
)

// String returns the label of a result in metrics.
func (r FailoverResult) String() string {
	return [...]string{"moved", "timeout", "too-much", "hops"}[r]
}

// logKeys are the keys of the results in the log.
var logKeys = [numResults]string{timedOut: "no_back_end", notReplayable: "half_done", tooManyHops: "in_circles"}

// FailoverStats counts the failovers of a service, and logs them in batches. It is safe for any goroutine.
type FailoverStats struct {
	results  [numResults]atomic.Uint64
	replayed atomic.Uint64 // messages
	gaps     latency.Histogram
	lastLoop atomic.Int64 // the last tooManyHops, in Unix nanoseconds

	mu    sync.Mutex // guards what follows
	log   *slog.Logger
	batch failoverBatch
	timer *time.Timer // logs the batch
}

// A failoverBatch is what has happened since the last log lines.
type failoverBatch struct {
	begun      map[*upstream.BackendState]int // by the backend that has ended
	results    [numResults]int
	replayed   uint64 // is carried over until a client has moved or was closed
	longestGap time.Duration
}

// batchTime is how long a log line waits for more of the same.
const batchTime = time.Second

func (s *FailoverStats) setLogger(log *slog.Logger) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.log = log
}

func (s *FailoverStats) countBegun(from *upstream.BackendState, replayed uint64) {
	s.replayed.Add(replayed)
	s.addToBatch(func(b *failoverBatch) {
		if b.begun == nil {
			b.begun = make(map[*upstream.BackendState]int)
		}
		b.begun[from]++
		b.replayed += replayed
	})
}

func (s *FailoverStats) countMoved(gap time.Duration) {
	s.gaps.Add(gap)
	s.results[moved].Add(1)
	s.addToBatch(func(b *failoverBatch) {
		b.results[moved]++
		b.longestGap = max(b.longestGap, gap)
	})
}

func (s *FailoverStats) countClosed(why FailoverResult) {
	s.results[why].Add(1)
	if why == tooManyHops {
		s.lastLoop.Store(time.Now().UnixNano())
	}
	s.addToBatch(func(b *failoverBatch) { b.results[why]++ })
}

func (s *FailoverStats) addToBatch(add func(*failoverBatch)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	add(&s.batch)
	if s.timer == nil {
		s.timer = time.AfterFunc(batchTime, s.logBatch)
	}
}

func (s *FailoverStats) logBatch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := &s.batch
	for from, n := range b.begun {
		s.log.Info("back end hands over", "backend", from.Figures().URI, "clients", n)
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
	*b = failoverBatch{}
}

// stop ends the logging.
func (s *FailoverStats) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
	}
}

// FailoverTotals are the counters of [FailoverStats].
type FailoverTotals struct {
	Results  [numResults]uint64
	Replayed uint64    // messages
	LastLoop time.Time // when a client was last closed because one backend after another had dropped it; zero if never
}

// Totals returns the counters.
func (s *FailoverStats) Totals() FailoverTotals {
	t := FailoverTotals{Replayed: s.replayed.Load()}
	for i := range s.results {
		t.Results[i] = s.results[i].Load()
	}
	if at := s.lastLoop.Load(); at > 0 {
		t.LastLoop = time.Unix(0, at)
	}
	return t
}

// Gaps returns how long clients were without a backend, as [latency.Histogram.Read] does.
func (s *FailoverStats) Gaps() (counts []uint64, sum float64) { return s.gaps.Read() }
