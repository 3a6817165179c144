package inherit

import (
	"context"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Only listeners survive an upgrade, not the connections that net/http has accepted from them. So before the process is
// replaced its servers stop accepting, finish their requests and close their idle connections. New clients wait in the
// kernel's accept queue.

// servers are the HTTP servers that an upgrade waits for.
type servers struct {
	mu     sync.Mutex
	list   []*http.Server
	busy   map[net.Conn]struct{} // connections that are new, or have a request in flight
	exempt []net.Listener
}

type streamKey struct{}

// Watch makes [Listeners.Pause] and [Listeners.Wait] apply to server, which must not have started yet. It sets
// server.ConnState and extends server.ConnContext. It does nothing if l is nil.
func (l *Listeners) Watch(server *http.Server) {
	if l == nil {
		return
	}
	s, next := &l.servers, server.ConnContext
	server.ConnState = func(c net.Conn, state http.ConnState) {
		s.setBusy(c, state == http.StateNew || state == http.StateActive)
	}
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if next != nil {
			ctx = next(ctx, c)
		}
		return context.WithValue(ctx, streamKey{}, func() { s.setBusy(c, false) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, server)
}

// MarkStream declares that the response to r may last for hours, so that an upgrade does not wait for it.
func MarkStream(r *http.Request) {
	if mark, ok := r.Context().Value(streamKey{}).(func()); ok {
		mark()
	}
}

// Exempt makes ln continue to accept connections during [Listeners.Pause].
func (l *Listeners) Exempt(ln net.Listener) {
	l.servers.mu.Lock()
	defer l.servers.mu.Unlock()
	l.servers.exempt = append(l.servers.exempt, ln)
}

// Pause stops accepting and closes idle connections, until resume is called. Follow it with [Listeners.Wait].
func (l *Listeners) Pause() (resume func()) {
	l.setPaused(true)
	return func() { l.setPaused(false) }
}

func (l *Listeners) setPaused(paused bool) {
	l.mu.Lock()
	open := slices.Clone(l.open)
	l.mu.Unlock()
	l.servers.mu.Lock()
	list, exempt := slices.Clone(l.servers.list), slices.Clone(l.servers.exempt)
	l.servers.mu.Unlock()

	var deadline time.Time
	if paused {
		deadline = time.Unix(1, 0) // a past deadline pauses the server, since net/http retries an Accept that times out
	}
	for _, ln := range open {
		d, ok := ln.(interface{ SetDeadline(time.Time) error })
		if ok && !slices.Contains(exempt, ln) && d.SetDeadline(deadline) == nil && paused {
			_, _ = ln.Accept() // wait until the server's pending Accept has returned; this call then times out
		}
	}
	for _, server := range list {
		server.SetKeepAlivesEnabled(!paused)
	}
}

// Wait returns when no watched server has a request in flight, or after timeout.
func (l *Listeners) Wait(timeout time.Duration) { l.WaitFor(timeout, nil) }

// WaitFor is like Wait, but waits only for the connections for which match returns true. A nil match selects all.
func (l *Listeners) WaitFor(timeout time.Duration, match func(net.Conn) bool) {
	for end := time.Now().Add(timeout); l.servers.isBusy(match) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}

func (s *servers) setBusy(c net.Conn, busy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !busy {
		delete(s.busy, c)
		return
	}
	if s.busy == nil {
		s.busy = make(map[net.Conn]struct{})
	}
	s.busy[c] = struct{}{}
}

func (s *servers) isBusy(match func(net.Conn) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.busy {
		if match == nil || match(c) {
			return true
		}
	}
	return false
}
