package recovery

import (
	"sync"
	"time"
)

// A Server is what a queue protects: a backend, a disk or a processor. It accepts every job, and finishes it even if the
// client has left. It is safe for any goroutine.
type Server struct {
	serviceTime time.Duration

	mu                      sync.Mutex
	freeAt                  []time.Time // by worker; empty if there is no limit
	next                    int         // the worker that is free first
	frozenFrom, frozenUntil time.Time
}

func (s *Server) freeze(from, until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozenFrom, s.frozenUntil = from, until
}

// Submit adds a job, and returns the time until it is finished.
func (s *Server) Submit() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	start := time.Now()
	if len(s.freeAt) > 0 && s.freeAt[s.next].After(start) {
		start = s.freeAt[s.next]
	}
	end := start.Add(s.serviceTime)
	if end.After(s.frozenFrom) && start.Before(s.frozenUntil) {
		end = s.frozenUntil.Add(min(end.Sub(s.frozenFrom), s.serviceTime))
	}
	if len(s.freeAt) > 0 {
		s.freeAt[s.next], s.next = end, (s.next+1)%len(s.freeAt)
	}
	return time.Until(end)
}

// Work adds a job, and returns when it is finished.
func (s *Server) Work() { time.Sleep(s.Submit()) }
