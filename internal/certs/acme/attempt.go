package acme

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// errDeferred ends an attempt that the host's schedule does not allow yet.
var errDeferred = errors.New("the cluster is backing off")

// errInterrupted is the reason for the backoff after this member has abandoned a validation.
var errInterrupted = errors.New("a reload or a stop has interrupted a validation, which may count against the CA's hourly limit")

// notOffered is the text by which to recognize acmez's untyped error for a challenge type that the CA does not offer.
const notOffered = "no solvers available"

// An attempt holds the state of one call into certmagic for one host, which makes at most one ACME validation. It is
// passed in the context, because certmagic and acmez discard error types and response headers. Only the host's
// goroutine uses it.
type attempt struct {
	host       string
	expires    time.Time // when the current certificate expires; zero without one
	isDeferred bool      // the host's schedule did not allow the attempt
	retryAfter time.Time // the latest Retry-After time in an error response

	presented    string    // the type of the challenge that was presented
	validated    time.Time // when validation of the challenge was requested
	isAuthorized bool      // no validation is outstanding, and the order is being finalized

	leaf *x509.Certificate // the certificate that the CA has issued
}

type attemptKey struct{}

// attemptOf returns the attempt stored in ctx. If there is none, it returns a new attempt, so callers need no nil
// check.
func attemptOf(ctx context.Context) *attempt {
	if a, ok := ctx.Value(attemptKey{}).(*attempt); ok {
		return a
	}
	return new(attempt)
}

// observe records the Retry-After of an error response from the CA (RFC 8555 §6.6).
func (a *attempt) observe(r *http.Response) {
	if r.StatusCode < http.StatusBadRequest {
		return
	}
	var wait time.Duration
	header := r.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if date, err := http.ParseTime(header); err == nil {
		wait = time.Until(date)
	} else if r.StatusCode == http.StatusTooManyRequests {
		wait = revalidation
	} else {
		return
	}
	wait = max(wait, beforeExpiry(time.Minute, time.Until(a.expires)))
	if at := time.Now().Add(min(wait, maxRetryAfter)); at.After(a.retryAfter) {
		a.retryAfter = at
	}
}

// challengeTypes lists the challenge types that can work for host, starting with the one that its schedule s says to
// try next. By default TLS-ALPN-01 precedes HTTP-01, because its port is the one that the certificate's clients must
// reach anyway.
func (o *Options) challengeTypes(host string, s schedule) (types []string) {
	if o.UsesDNS(host) {
		return []string{acme.ChallengeTypeDNS01}
	}
	if o.TLS || !o.HTTP {
		types = append(types, acme.ChallengeTypeTLSALPN01)
	}
	if o.HTTP {
		types = append(types, acme.ChallengeTypeHTTP01)
	}
	if slices.Index(types, s.Challenge) > 0 {
		slices.Reverse(types)
	}
	return types
}

// order obtains a certificate with at most one validation, and records the outcome in the host's schedule.
func (i *issuer) order(ctx context.Context, obtain func(map[string]acmez.Solver) error) error {
	a := attemptOf(ctx)
	a.retryAfter = time.Time{} // ignore a Retry-After from the earlier request for renewal information
	if b := i.storage.read(ctx, a.host); b != nil {
		a.expires = b.leaf.NotAfter
	}
	before := i.storage.replica.schedule(a.host)
	types := i.o.challengeTypes(a.host, before)
	var err error
	for _, kind := range types {
		var s acmez.Solver = solver{i.board}
		if kind == acme.ChallengeTypeDNS01 {
			s = &dnsSolver{issuer: i, host: a.host}
		}
		// Pass a single solver: acmez would try several in turn, and each failed validation counts against the CA's
		// limit.
		err = obtain(map[string]acmez.Solver{kind: countedSolver{s, i.storage}})
		if err == nil || !strings.Contains(err.Error(), notOffered) {
			break
		}
	}
	if after := a.outcome(ctx, before, types, err); after != before || !a.validated.IsZero() {
		i.storage.publish(ctx, a.host, after)
	}
	return err
}

// outcome returns the schedule s updated for an order that has ended with err.
func (a *attempt) outcome(ctx context.Context, s schedule, types []string, err error) schedule {
	if err == nil {
		s.Challenge = cmp.Or(a.presented, s.Challenge)
		return s.afterIssue(a.leaf)
	}
	switch {
	case a.validated.IsZero():
	case a.isAuthorized:
		s.Challenge, s.Failures, s.Reason = a.presented, 0, ""
	// A reload or a shutdown canceled the order before the CA reported a result.
	case errors.Is(ctx.Err(), context.Canceled) && !errors.As(err, new(acme.Problem)):
		s, err = s.afterInterruptedValidation(), errInterrupted
	default:
		firstWait := firstRevalidation
		// Try the next challenge type, which uses another port, unless the CA could not resolve the name at all.
		if p, ok := errors.AsType[acme.Problem](err); ok && len(types) > 1 && p.Resource != nil && p.Type != acme.ProblemTypeDNS {
			s.Challenge, firstWait = types[(slices.Index(types, a.presented)+1)%len(types)], otherChallengeWait
		}
		s = s.afterFailedValidation(a.validated, beforeExpiry(firstWait, time.Until(a.expires)))
	}
	if a.retryAfter.After(s.Next) {
		s.Next = a.retryAfter
	}
	if s.wait() > 0 {
		s.Reason = reason(err)
	}
	return s
}

// A finalizingCSR tells the attempt that its validation has succeeded, since acmez asks for the CSR only then.
type finalizingCSR struct{ acmez.CSRSource }

// CSR implements [acmez.CSRSource].
func (s finalizingCSR) CSR(ctx context.Context, names []acme.Identifier) (*x509.CertificateRequest, error) {
	attemptOf(ctx).isAuthorized = true
	return s.CSRSource.CSR(ctx, names)
}

// A countedSolver records a validation as interrupted before it begins, so that it counts against the rate limit even
// if this member dies or is upgraded meanwhile.
type countedSolver struct {
	acmez.Solver
	storage *storage
}

// Present implements [acmez.Solver].
func (s countedSolver) Present(ctx context.Context, c acme.Challenge) error {
	attemptOf(ctx).presented = c.Type
	return s.Solver.Present(ctx, c)
}

// Wait implements [acmez.Waiter]. The CA is asked to validate as soon as it returns.
func (s countedSolver) Wait(ctx context.Context, c acme.Challenge) error {
	if w, ok := s.Solver.(acmez.Waiter); ok {
		if err := w.Wait(ctx, c); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	a := attemptOf(ctx)
	a.validated, a.isAuthorized = time.Now(), false
	s.storage.publish(ctx, a.host, s.storage.replica.schedule(a.host).afterInterruptedValidation())
	return nil
}
