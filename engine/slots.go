//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
)

// A lane is a queue of handshakes that have not started. Lanes take turns, so that a flood of full handshakes
// cannot keep out returning clients, nor the other way round.
type lane uint8

const (
	laneFull     lane = iota
	laneResuming      // the client offers a session ticket
	numLanes
)

// A job is a handshake that waits for its first slot. It has no goroutine yet.
type job interface {
	// mayStart reports whether memory allows another handshake.
	mayStart() bool
	// start runs the handshake in its slot, on a goroutine that calls [slots.finish] at the end.
	start()
}

// slots lets a few handshakes compute at once. One that has started goes before all new ones: otherwise, when
// thousands of clients come together, all would start and none would end in time. New ones wait in the order of an
// [pacing.WaitQueue]. Safe for any goroutine.
type slots struct {
	mu      sync.Mutex
	free    int
	running int             // started and not finished, with or without a slot
	started []chan struct{} // wait in order; closed when a slot is free
	lanes   [numLanes]pacing.WaitQueue[job]
	turn    lane // is served next if it is not empty
}

// submit starts j when its turn has come.
func (s *slots) submit(j job, l lane) *pacing.WaitEntry[job] {
	s.mu.Lock()
	defer s.mu.Unlock()
	entry := s.lanes[l].Push(j)
	s.dispatch()
	return entry
}

// withdraw removes a job from its lane, and reports false if it has started.
func (s *slots) withdraw(entry *pacing.WaitEntry[job], l lane) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lanes[l].Withdraw(entry)
}

// yield frees the slot of a handshake that waits for its peer.
func (s *slots) yield() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.free++
	s.dispatch()
}

// resume waits for a slot after yield.
func (s *slots) resume() {
	s.mu.Lock()
	if s.free > 0 {
		s.free--
		s.mu.Unlock()
	} else {
		free := make(chan struct{})
		s.started = append(s.started, free)
		s.mu.Unlock()
		<-free
	}
}

// finish frees the slot of a handshake that has ended.
func (s *slots) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	s.free++
	s.dispatch()
}

// dispatch hands out the free slots. Held lock: mu.
func (s *slots) dispatch() {
	for ; s.free > 0 && len(s.started) > 0; s.free-- {
		close(s.started[0])
		s.started = s.started[1:]
	}
	for ; s.free > 0; s.free-- {
		l := s.turn
		if s.lanes[l].Len() == 0 {
			l = (l + 1) % numLanes
		}
		queue := &s.lanes[l]
		// One handshake runs in any case, so that its end dispatches the others.
		if queue.Len() == 0 || s.running > 0 && !queue.Peek().mayStart() {
			return
		}
		s.turn = (l + 1) % numLanes
		s.running++
		queue.Pop().start()
	}
}

// waiting returns the number of jobs that have not started, and how long the oldest has waited.
func (s *slots) waiting() (n int, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for l := range s.lanes {
		n += s.lanes[l].Len()
		delay = max(delay, s.lanes[l].Delay())
	}
	return n, delay
}
