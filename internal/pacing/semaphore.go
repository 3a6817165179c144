package pacing

import (
	"sync"
	"time"
)

// A Semaphore bounds concurrent work, and admits waiting goroutines in the order of a [WaitQueue]. It is safe for any
// goroutine.
type Semaphore struct {
	mu      sync.Mutex
	free    int
	waiters WaitQueue[chan struct{}]
}

// NewSemaphore returns a semaphore with n slots.
func NewSemaphore(n int) *Semaphore { return &Semaphore{free: n} }

// NewPatientSemaphore is like [NewSemaphore], but keeps FIFO order until waiters give up; see [Patience].
func NewPatientSemaphore(n int) *Semaphore {
	s := NewSemaphore(n)
	s.waiters.patience = new(Patience)
	return s
}

// AcquireUnless waits for a slot until canceled is closed. It reports whether the caller got a slot, which it must release.
//
// halfClosed may be nil. The caller closes it if the client has probably given up but must still be served, as after a
// half-close.
func (s *Semaphore) AcquireUnless(canceled, halfClosed <-chan struct{}) bool {
	s.mu.Lock()
	if s.free > 0 {
		s.free--
		s.mu.Unlock()
		return true
	}
	granted := make(chan struct{})
	entry := s.waiters.Push(granted)
	s.mu.Unlock()
	select {
	case <-granted:
	case <-canceled:
	case <-halfClosed:
		if s.waiters.patience != nil && time.Since(entry.since) >= MaxQueueDelay {
			s.addHalfClosed(1)
			defer s.addHalfClosed(-1)
		}
	}
	select {
	case <-granted:
		return true
	case <-canceled:
	}
	s.mu.Lock()
	waiting := s.waiters.Remove(entry)
	if p := s.waiters.patience; p != nil {
		p.GiveUp(time.Since(entry.since))
	}
	s.mu.Unlock()
	if !waiting {
		s.Release()
	}
	return false
}

func (s *Semaphore) addHalfClosed(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiters.patience.addHalfClosed(n)
}

// Release frees a slot.
func (s *Semaphore) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiters.Len() == 0 {
		s.free++
		return
	}
	close(s.waiters.Pop())
}
