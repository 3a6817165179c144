package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// The backoff between two resume attempts, for WebSockets and streams.
const (
	minResumeDelay = 100 * time.Millisecond
	maxResumeDelay = 2 * time.Second
)

var errNotResumable = errors.New("the member does not know resumable sessions")

// resumeDelay returns the wait after a failed resume attempt: the server's Retry-After, plus jitter of up to the larger
// of Retry-After and the backoff. Retry-After is capped at a quarter of left, the remaining grace period, so that
// waiting does not lose the session.
func resumeDelay(failures int, retryAfter, left time.Duration) time.Duration {
	retryAfter = max(min(retryAfter, left/4), 0)
	return retryAfter + rand.N(max(retryAfter, tasks.Backoff(minResumeDelay, maxResumeDelay, failures)))
}

// forResume returns a dialer for resuming a session. It is separate from d, because d may concurrently be dialing to
// move the client to another gateway.
func (d *dialer) forResume(id string, session *Conn) *dialer {
	r := &dialer{o: d.o, uri: d.uri, origin: d.origin, header: d.header, protocols: d.protocols, preparing: d.preparing, word: d.word, sessionID: id, session: session}
	r.o.TLS, r.o.InBand, r.o.Rand = d.tlsConfig(), false, rand.Float64
	r.probes, r.maxWait = d.probes, d.maxWait
	return r
}

// A replacement is the state of an attempt to resume a session on a new connection while the old one may be dead. The
// zero value means that no attempt has begun.
type replacement struct {
	deadline time.Time   // the end of the grace period
	link     *Conn       // the new link, on which the gateway has asked for the secret
	end      *CloseError // set if the session has ended
}

// awaitReplacement starts to resume the session whenever link becomes suspect, and gives that up if link shows a sign
// of life first. It closes link once the gateway has asked for the secret on the new link, since the count of received
// messages must be final before it is sent.
func (s *resumable) awaitReplacement(ctx context.Context, link *Conn) replacement {
	link.replaceTimeout.Store(math.MaxInt64)
	for {
		var silent context.Context
		select {
		case silent = <-link.suspicions:
		case <-ctx.Done():
			return replacement{}
		}
		s.isAway.Store(true)
		s.dialer.blame(link.addr)
		r := replacement{deadline: time.Now().Add(s.grace)}
		trying, cancel := context.WithCancel(ctx)
		context.AfterFunc(silent, cancel)
		r.link, r.end = s.keepTrying(trying, r.deadline, s.awaitPrompt)
		cancel()
		switch {
		case silent.Err() != nil:
			if r.link != nil {
				r.link.abandon()
			}
			s.isAway.Store(false)
			signal(s.wakeSender)
		case ctx.Err() != nil: // the old connection has ended, so the caller continues to resume
			r.end = nil
			return r
		default:
			link.lost(errSilent)
			return r
		}
	}
}

// resume tries to resume the session until the grace period ends. It returns a link that the gateway has accepted, or
// how the session has ended.
func (s *resumable) resume(ctx context.Context, r replacement) (*Conn, *CloseError) {
	return s.keepTrying(ctx, cmp.Or(r.deadline, time.Now().Add(s.grace)), func(ctx context.Context) (link *Conn, end *CloseError, err error) {
		if link, r.link = r.link, nil; link == nil {
			if link, end, err = s.awaitPrompt(ctx); link == nil {
				return nil, end, err
			}
		}
		if end, err = s.prove(ctx, link); end != nil || err != nil {
			link.abandon()
			return nil, end, err
		}
		return link, nil, nil
	})
}

// keepTrying calls try with backoff until it succeeds or the deadline passes. On success, try returns either a link or
// the session's close error.
func (s *resumable) keepTrying(ctx context.Context, deadline time.Time, try func(context.Context) (*Conn, *CloseError, error)) (*Conn, *CloseError) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for failures, renewed := 0, false; ; failures++ {
		link, end, err := try(ctx)
		if err == nil {
			return link, end
		}
		delay := resumeDelay(failures, requestedDelay(err), time.Until(deadline))
		if s.dialer.final(err) || errors.Is(err, errNotResumable) || renewed && expired(err) || !sleep(ctx, delay) {
			// Do not wrap err: the Client would take a refused resume request for a permanent error, and stop
			// reconnecting.
			return nil, sessionLost(errors.New(err.Error()))
		}
		renewed = expired(err)
	}
}

// awaitPrompt opens a new connection, and waits until the gateway asks for the session's secret. The current connection
// is not affected.
func (s *resumable) awaitPrompt(ctx context.Context) (link *Conn, end *CloseError, err error) {
	if link, err = s.dialer.dial(ctx); err != nil {
		return nil, nil, err
	}
	if _, end, err = s.expect(ctx, link, 'R'); end != nil || err != nil {
		link.abandon()
		return nil, end, err
	}
	return link, nil, nil
}

// prove sends the session's secret on the new connection link. The gateway replies with the number of messages that it
// has received, and sending continues from there.
func (s *resumable) prove(ctx context.Context, link *Conn) (*CloseError, error) {
	s.attempts++
	if err := link.Write(ctx, s.control('C', "%d %d", s.attempts, s.received.messages)); err != nil {
		return nil, fmt.Errorf("return: %s", err.Error())
	}
	count, end, err := s.expect(ctx, link, 'C')
	if end != nil || err != nil {
		return end, err
	}
	return s.rewind(count), nil
}

// expect reads the gateway's next message in the resume handshake. It returns the fields of a control message with the
// letter want, or the session's close error.
func (s *resumable) expect(ctx context.Context, link *Conn, want byte) (fields string, end *CloseError, err error) {
	if link.header.Get(sessionHeader) != s.dialer.word {
		return "", nil, errNotResumable
	}
	ctx, cancel := context.WithTimeout(ctx, link.o.HandshakeTimeout)
	defer cancel()
	m, err := link.Read(ctx)
	if err != nil {
		// Do not wrap err, because the close code of one connection must not end the whole session.
		return "", nil, fmt.Errorf("return: %s", err.Error())
	}
	letter, fields := parseControl(m, s.dialer.word)
	if letter == 0 {
		letter, fields = parseControl(m, s.secret)
	}
	switch letter {
	case want:
		return fields, nil, nil
	case 'X':
		return "", parseEnd(fields), nil
	}
	return "", nil, errNotResumable
}

// rewind makes the next link resend all messages after the count that the gateway has received.
func (s *resumable) rewind(count string) *CloseError {
	if err := s.acknowledge(count); err != nil {
		return sessionLost(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent, s.reported, s.owesQuery = 0, s.received, s.blocked
	return nil
}
