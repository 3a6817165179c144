package logs

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/striped"
)

// stages are per-processor buffers for access log lines. Loops use them while the queue's lock is contended, so that
// each loop takes only the lock of its own processor. Lock order: queue.mu, then the stages' locks.
type stages struct {
	all     []stage
	began   time.Time
	inUse   atomic.Bool  // some stage has lines
	overdue *time.Timer  // fires batchDelay after the first line is staged
	merged  []stagedLine // scratch space for drain
}

type stage struct {
	mu    sync.Mutex
	lines []stagedLine
	bytes int
	_     [88]byte // padding, so that no two stages share a cache line
}

type stagedLine struct {
	at   time.Duration // monotonic time since stages.began, which orders the lines of all stages
	text *buffers.Buffer
}

// stageBytes is the size at which a stage is moved into the queue. All stages together then hold at most a quarter of
// maxBytes.
var stageBytes = max(batchBytes/striped.Count, 4<<10)

func newStages() *stages {
	s := &stages{all: make([]stage, striped.Count), began: time.Now(), overdue: time.NewTimer(batchDelay)}
	s.overdue.Stop()
	return s
}

// add copies p to the stage with that index, and returns the number of bytes in the stage.
func (s *stages) add(stripe int, p []byte) int {
	text, st := buffers.Clone(p), &s.all[stripe]
	st.mu.Lock()
	defer st.mu.Unlock()
	st.lines = append(st.lines, stagedLine{time.Since(s.began), text})
	st.bytes += len(p)
	if !s.inUse.Load() && !s.inUse.Swap(true) {
		s.overdue.Reset(batchDelay)
	}
	return st.bytes
}

// drain passes all lines to emit in the order of their arrival. The caller holds queue.mu.
func (s *stages) drain(emit func([]byte)) {
	if !s.inUse.Load() {
		return
	}
	for i := range s.all { // lock all stages at once, or a line could be emitted before an earlier one
		s.all[i].mu.Lock()
	}
	s.inUse.Store(false)
	s.overdue.Stop()
	for i := range s.all {
		st := &s.all[i]
		s.merged = append(s.merged, st.lines...)
		st.lines, st.bytes = slices.Delete(st.lines, 0, len(st.lines)), 0
		st.mu.Unlock()
	}
	slices.SortStableFunc(s.merged, func(a, b stagedLine) int { return cmp.Compare(a.at, b.at) })
	for _, line := range s.merged {
		emit(line.text.B)
		buffers.Put(line.text)
	}
	s.merged = slices.Delete(s.merged, 0, len(s.merged))
}
