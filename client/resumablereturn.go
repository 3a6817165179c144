package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/internal/util/backoff"
)

// The backoff between two attempts to return, for WebSockets and streams.
const (
	minReturnDelay = 100 * time.Millisecond
	maxReturnDelay = 2 * time.Second
)

var errNoReturns = errors.New("the member does not know resumable sessions")

// returnDelay is the wait after a failure: the server's Retry-After, and up to as much again or the backoff as jitter.
// Retry-After counts for a quarter of the time that is left at most, so that waiting does not lose the session.
func returnDelay(failures int, retryAfter, left time.Duration) time.Duration {
	retryAfter = max(min(retryAfter, left/4), 0)
	return retryAfter + rand.N(max(retryAfter, backoff.Exponential(minReturnDelay, maxReturnDelay, failures)))
}

// forReturns returns a dialer for the links of a session. It runs beside d, which may be looking for a connection to move to.
func (d *dialer) forReturns(id string, session *Conn) *dialer {
	r := &dialer{o: d.o, uri: d.uri, origin: d.origin, header: d.header, protocols: d.protocols, preparing: d.preparing, word: d.word, sessionID: id, session: session}
	r.o.TLS, r.o.InBand, r.o.Rand = d.tlsConfig(), false, rand.Float64
	r.probes, r.maxWait = d.probes, d.maxWait
	return r
}

// A replacement is how far the return from a suspected link has got. The zero value says that none has begun.
type replacement struct {
	deadline time.Time   // the end of the grace period
	link     *Conn       // on which the gateway has prompted
	end      *CloseError // of the session
}

// awaitReplacement returns to the session whenever link is suspected, unless that shows a sign of life first. It ends link
// once the gateway has prompted on the next one: our count must be final by the time we reply with it.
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
		case ctx.Err() != nil: // link has ended by itself, and comeBack goes on
			r.end = nil
			return r
		default:
			link.lost(errSilent)
			return r
		}
	}
}

// comeBack tries to return for the whole grace period. It returns a link that the gateway has accepted, or the end.
func (s *resumable) comeBack(ctx context.Context, r replacement) (*Conn, *CloseError) {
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

// keepTrying repeats try until deadline. Without an error, try returns either a link or the end.
func (s *resumable) keepTrying(ctx context.Context, deadline time.Time, try func(context.Context) (*Conn, *CloseError, error)) (*Conn, *CloseError) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for failures, renewed := 0, false; ; failures++ {
		link, end, err := try(ctx)
		if err == nil {
			return link, end
		}
		delay := returnDelay(failures, requestedDelay(err), time.Until(deadline))
		if s.dialer.final(err) || errors.Is(err, errNoReturns) || renewed && expired(err) || !sleep(ctx, delay) {
			return nil, sessionLost(errors.New(err.Error())) // unwrapped, a refusal would end the Client too
		}
		renewed = expired(err)
	}
}

// awaitPrompt opens a link, and waits until the gateway asks for the secret. That leaves the present link alone.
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

// prove shows the secret on a new link, and goes on from the count that the gateway replies with.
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

// expect reads the gateway's next step of a return: the fields of a message with the wanted letter, or the end.
func (s *resumable) expect(ctx context.Context, link *Conn, want byte) (fields string, end *CloseError, err error) {
	if link.header.Get(sessionHeader) != s.dialer.word {
		return "", nil, errNoReturns
	}
	ctx, cancel := context.WithTimeout(ctx, link.o.HandshakeTimeout)
	defer cancel()
	m, err := link.Read(ctx)
	if err != nil {
		return "", nil, fmt.Errorf("return: %s", err.Error()) // no close code of a link is final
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
	return "", nil, errNoReturns
}

// rewind has the next link begin behind the gateway's count.
func (s *resumable) rewind(count string) *CloseError {
	if err := s.acknowledge(count); err != nil {
		return sessionLost(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent, s.told, s.asks = 0, s.received, s.blocked
	s.isEnding = len(count) > 1 && count[0] == '0'
	return nil
}
