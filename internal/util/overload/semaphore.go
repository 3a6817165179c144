package overload

import (
	"context"
	"sync"
	"time"
)

// A Semaphore bounds concurrent work, and admits waiting goroutines in the order of a [Queue]. It is safe for any
// goroutine.
type Semaphore struct {
	mu      sync.Mutex
	free    int
	waiters Queue[chan struct{}]
}

// NewSemaphore returns a semaphore with n slots.
func NewSemaphore(n int) *Semaphore { return &Semaphore{free: n} }

// Acquire waits for a slot, which the caller must release. If ctx ends first, it returns the error of ctx.
func (s *Semaphore) Acquire(ctx context.Context) error {
	s.mu.Lock()
	if s.free > 0 {
		s.free--
		s.mu.Unlock()
		return nil
	}
	granted := make(chan struct{})
	entry := s.waiters.Push(granted)
	s.mu.Unlock()
	select {
	case <-granted:
		return nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	waiting := s.waiters.Remove(entry)
	s.mu.Unlock()
	if !waiting {
		s.Release()
	}
	return ctx.Err()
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

// Waiting returns the number of waiting goroutines, and how long the oldest has waited.
func (s *Semaphore) Waiting() (n int, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.waiters.Len(), s.waiters.Delay()
}
