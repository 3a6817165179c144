// Package missing opens the resources that a process can do without, such as a log file or a port. It never waits for
// one: a resource that fails or does not respond is listed as missing, and retried with backoff until it opens.
//
//	attempted := resources.Open(ctx, missing.Resource{Name: "the access log", Open: open})
//	missing.Await(attempted) // only if the next step is better off with the resource
//	alarms := resources.List()
package missing

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// AwaitTimeout is how long [Await] waits. A system call on a file server that is down may block forever.
	AwaitTimeout = time.Second
	// slowOpenTimeout is how long a first attempt may take before its resource is listed as missing.
	slowOpenTimeout = 3 * time.Second

	firstDelay = 100 * time.Millisecond
	maxDelay   = 2 * time.Second
)

var errSilent = errors.New("it is not responding")

// A Resource is something outside the process that can fail to open.
type Resource struct {
	Name     string // for operators, such as "the access log"
	Remedy   string
	Critical bool // clients notice that it is missing

	// Open makes one attempt, and puts the resource into service if that succeeds. It may block. Calls do not overlap.
	Open func() error
}

// A Failure is a resource that is missing.
type Failure struct {
	Resource
	Err error // the error of the latest attempt
}

// Resources tracks the resources of one process that have not been opened yet. It is safe for any goroutine.
type Resources struct {
	log *slog.Logger

	mu      sync.Mutex
	pending []*pending
}

type pending struct {
	Failure // Err is nil during the first attempt, and guarded by Resources.mu
	began   time.Time
	ended   <-chan struct{} // closed when the resource is no longer needed
}

// New returns an empty set, which logs each resource when it first fails and when it recovers.
func New(log *slog.Logger) *Resources { return &Resources{log: log} }

// Open tries to open r in the background, until that succeeds or ctx ends. attempted is closed after the first attempt.
func (s *Resources) Open(ctx context.Context, r Resource) (attempted <-chan struct{}) {
	first := make(chan struct{})
	go s.retry(ctx, s.add(ctx, r), first)
	return first
}

// Do is like [Resources.Open], but blocks until r is open, for a caller that cannot proceed without r. It makes no
// attempt once ctx has ended, and fails only then.
func (s *Resources) Do(ctx context.Context, r Resource) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s.retry(ctx, s.add(ctx, r), make(chan struct{}))
	return ctx.Err()
}

func (s *Resources) add(ctx context.Context, r Resource) *pending {
	p := &pending{Failure: Failure{Resource: r}, began: time.Now(), ended: ctx.Done()}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = append(s.pending, p)
	return p
}

// retry opens one resource, with backoff. Nothing waits for it at shutdown, since an attempt may block forever.
func (s *Resources) retry(ctx context.Context, p *pending, attempted chan<- struct{}) {
	err := s.attempt(p)
	if err != nil && ctx.Err() == nil {
		s.log.Warn("resource missing", "resource", p.Name, "err", err, "remedy", p.Remedy)
	}
	close(attempted)
	for n := 0; err != nil; n++ {
		tasks.Pause(ctx, tasks.Backoff(firstDelay, maxDelay, n))
		if ctx.Err() != nil {
			s.remove(p)
			return
		}
		err = s.attempt(p)
		if err == nil {
			s.log.Info("resource restored", "resource", p.Name)
		}
	}
}

func (s *Resources) attempt(p *pending) error {
	err := p.Open()
	if err == nil {
		s.remove(p)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	p.Err = err
	return err
}

func (s *Resources) remove(p *pending) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = slices.DeleteFunc(s.pending, func(other *pending) bool { return other == p })
}

// List returns the resources that are missing now, the oldest first.
func (s *Resources) List() (list []Failure) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.pending {
		switch {
		case isClosed(p.ended):
		case p.Err != nil:
			list = append(list, p.Failure)
		case time.Since(p.began) >= slowOpenTimeout:
			list = append(list, Failure{p.Resource, errSilent})
		}
	}
	return list
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Await waits until done is closed, but for [AwaitTimeout] at most.
func Await(done <-chan struct{}) {
	select {
	case <-done:
	case <-time.After(AwaitTimeout):
	}
}

// Go runs fn in a goroutine of its own, and returns a channel for [Await].
func Go(fn func()) (done <-chan struct{}) {
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		fn()
	}()
	return returned
}
