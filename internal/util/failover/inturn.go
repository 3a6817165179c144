// Package failover fails over between equivalent servers. It tries them in order, each with its own timeout, and tries
// those that recently timed out last.
package failover

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/util/runclock"
)

// Silent is the set of servers that recently failed to respond. The zero value is empty, and safe for any goroutine.
type Silent[K comparable] struct {
	nonEmpty atomic.Bool // avoids the lock while all servers work
	mu       sync.Mutex
	retryAt  map[K]time.Time // when one caller may try the server in its usual order again
}

const (
	retryInterval = 30 * time.Second
	minTimeout    = 2 * time.Second // lower bound for the timeout of one server
	slowFailure   = time.Second     // a server that fails faster than this keeps its position
	maxSilent     = 1024            // the set of unresponsive servers is cleared when it exceeds this size
)

// Is reports whether k recently failed to respond. Once per retryInterval it returns false, so that one caller probes
// k.
func (s *Silent[K]) Is(k K) bool {
	if !s.nonEmpty.Load() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	retryAt, silent := s.retryAt[k]
	now := time.Now()
	if silent && !now.Before(retryAt) {
		s.retryAt[k] = now.Add(retryInterval)
		return false
	}
	return silent
}

// Last returns list with the silent servers moved to the end. It does not modify list, and returns it if none is
// silent.
func (s *Silent[K]) Last(list []K) []K {
	if len(list) < 2 || !s.nonEmpty.Load() {
		return list
	}
	var first, last []K
	for _, k := range list {
		if s.Is(k) {
			last = append(last, k)
		} else {
			first = append(first, k)
		}
	}
	if len(last) == 0 {
		return list
	}
	return append(first, last...)
}

// Failed records that k failed after the given time. A server that fails fast delays nobody, and keeps its position.
func (s *Silent[K]) Failed(k K, after time.Duration) {
	if after < slowFailure {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.retryAt == nil || len(s.retryAt) >= maxSilent {
		s.retryAt = make(map[K]time.Time)
	}
	s.retryAt[k] = time.Now().Add(retryInterval)
	s.nonEmpty.Store(true)
}

// Succeeded records that k has responded.
func (s *Silent[K]) Succeeded(k K) {
	if !s.nonEmpty.Load() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.retryAt, k)
	s.nonEmpty.Store(len(s.retryAt) > 0)
}

// Try calls try for each server in list until it returns nil. Each gets an equal share of the time left in ctx, but at
// least two seconds and at most timeout. The error joins the errors of all attempts.
func (s *Silent[K]) Try(ctx context.Context, list []K, timeout time.Duration, try func(context.Context, K) error) error {
	var errs []error
	for i, k := range s.Last(list) {
		attempt, cancel := runclock.WithTimeout(ctx, timeShare(ctx, len(list)-i, timeout))
		began := runclock.Now()
		err := try(attempt, k)
		cancel()
		if err == nil {
			s.Succeeded(k)
			return nil
		}
		errs = append(errs, err)
		if ctx.Err() != context.Canceled { // a caller that gave up is not the server's fault
			s.Failed(k, runclock.Since(began))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return errors.Join(errs...)
}

// timeShare returns the timeout for one of n servers.
func timeShare(ctx context.Context, n int, timeout time.Duration) time.Duration {
	if left, ok := runclock.Left(ctx); ok {
		return min(timeout, max(left/time.Duration(n), minTimeout))
	}
	return timeout
}
