package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// A reconnection is the search for a new connection for a [stream]. The old one stays in use until the gateway has
// accepted the new one, so a refused or failed resume request does not disrupt a healthy stream.
type reconnection struct {
	broken chan struct{} // closed when the old connection has failed
	done   chan struct{} // closed when the fields below are set

	body io.ReadCloser
	from int64 // the offset at which body begins
	err  error
}

// A resumeError is a response that refuses to resume the stream.
type resumeError struct {
	status     string
	retryAfter time.Duration
	isFinal    bool // another attempt would get the same response
	isLost     bool // the gateway that owns the stream reports that it has lost the client's connection
}

func (e *resumeError) Error() string { return "the return got status " + e.status }

// suspect starts to reconnect a stream that seems stalled, unless no Read is waiting or the stream has advanced past
// offset.
func (s *stream) suspect(offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isReading.Load() && s.offset.Load() == offset {
		s.suspectedAt = offset
		s.startReconnection()
	}
}

// startReconnection returns the running reconnection, or a new one. The caller holds mu.
func (s *stream) startReconnection() *reconnection {
	if s.reconnection == nil {
		s.reconnection = &reconnection{broken: make(chan struct{}), done: make(chan struct{})}
		go s.reconnect(s.reconnection)
	}
	return s.reconnection
}

// replaceBody waits for a new body to replace one that has failed.
func (s *stream) replaceBody() error {
	s.body.Close()
	s.mu.Lock()
	r := s.startReconnection()
	close(r.broken)
	s.mu.Unlock()
	if <-r.done; s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	if r.err != nil {
		return fmt.Errorf("%w: %w", ErrSessionLost, r.err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.body, s.overlap, s.reconnection = r.body, s.offset.Load()-r.from, nil
	s.acks.acked.Store(r.from)
	signal(s.acks.resumed)
	return nil
}

// reconnect sends resume requests until one is accepted, the old connection delivers data again, or the stream is lost.
func (s *stream) reconnect(r *reconnection) {
	deadline, isBroken := time.Now().Add(s.grace), false
	for failures := 0; s.ctx.Err() == nil; failures++ {
		if !isBroken && s.dropIfRecovered(r) {
			return
		}
		interrupt := r.broken
		if isBroken {
			interrupt = nil
		} else if isBroken = r.isBroken(); isBroken { // the old connection has just failed, so restart the grace period
			deadline, failures, interrupt = time.Now().Add(s.grace), 0, nil
		}
		r.from = s.offset.Load()
		if r.body, r.err = s.tryResume(r.from, resumeTimeout<<min(failures, 3)); r.err == nil {
			break
		}
		refusal := new(resumeError)
		errors.As(r.err, &refusal)
		if !refusal.isFinal && !time.Now().After(deadline) {
			s.await(interrupt, time.After(resumeDelay(failures, refusal.retryAfter, time.Until(deadline))))
			continue
		}
		if isBroken {
			break
		}
		s.await(interrupt, time.After(cmp.Or(max(s.silence, 0), defaultSilence))) // bytes in transit may still arrive
		if refusal.isLost && s.offset.Load() == r.from && s.isReading.Load() {
			break
		}
	}
	_ = s.closeBody() // wakes a blocked Read
	close(r.done)
}

func (r *reconnection) isBroken() bool {
	select {
	case <-r.broken:
		return true
	default:
		return false
	}
}

// dropIfRecovered ends r if the suspected connection has delivered bytes since, and reports whether it has.
func (s *stream) dropIfRecovered(r *reconnection) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.isBroken() || s.offset.Load() == s.suspectedAt {
		return false
	}
	s.reconnection = nil
	return true
}

func (s *stream) tryResume(from int64, timeout time.Duration) (io.ReadCloser, error) {
	offset := strconv.FormatInt(from, 10)
	req := s.requestFor(s.ctx, offset, s.resumeAttempts.Add(1))
	req.Close = true // otherwise HTTP/2 would send every attempt on the connection that has gone silent
	res, err := s.send(req, timeout)
	if err != nil {
		return nil, err
	}
	if res.StatusCode == http.StatusOK && res.Header.Get(sessionHeader) == offset {
		return res.Body, nil
	}
	res.Body.Close()
	isTransient := res.StatusCode == http.StatusTooManyRequests || res.StatusCode >= http.StatusBadGateway && res.StatusCode <= http.StatusGatewayTimeout
	return nil, &resumeError{
		status: res.Status, retryAfter: retryAfterOf(res.StatusCode, res.Header, time.Now()),
		isFinal: !isTransient, isLost: res.Header.Get(sessionHeader) == "lost",
	}
}
