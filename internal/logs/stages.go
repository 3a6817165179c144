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

// stages hold the access log's lines while loops compete for its queue, so that each loop takes only the lock of its own
// processor. Those locks come after queue.mu.
type stages struct {
	all     []stage
	began   time.Time
	inUse   atomic.Bool  // some stage has lines
	overdue *time.Timer  // fires batchDelay after the first of them
	merged  []stagedLine // scratch of drain
}

type stage struct {
	mu    sync.Mutex
	lines []stagedLine
	bytes int
	_     [88]byte // stages share no cache line
}

type stagedLine struct {
	at   time.Duration // by the monotonic clock, which orders the lines of all stages
	text *buffers.Buffer
}

// stageBytes fill a stage. All stages together then hold a quarter of maxBytes at most.
var stageBytes = max(batchBytes/striped.Count, 4<<10)

func newStages() *stages {
	s := &stages{all: make([]stage, striped.Count), began: time.Now(), overdue: time.NewTimer(batchDelay)}
	s.overdue.Stop()
	return s
}

// add copies p to a stage, and returns how many bytes that holds.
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
	for i := range s.all { // all at once, or a line could leave before an earlier one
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
