package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// Retry shapes the waits between attempts: before retry n,
// counted from 0, the wait is random between 0 and min(Cap, Base·2ⁿ). Zero
// fields take the values given here. Only failures count: a connection that
// brought a message and ended by a planned close (1001, 1012, 1013) sets n to 0
// however short it was, up to five times in a row. One that ended with 1013 before
// any message is a failure however long it lasted.
type Retry struct {
	Base   time.Duration // 500 ms
	Cap    time.Duration // 30 s
	Loss   time.Duration // 1 s; bound instead of Base for the first retry after an abrupt loss (1006)
	Stable time.Duration // 5 s; a connection that lasted so long sets n to 0
}

func (r Retry) withDefaults() Retry {
	r.Base = cmp.Or(r.Base, 500*time.Millisecond)
	r.Cap = cmp.Or(r.Cap, 30*time.Second)
	r.Loss = cmp.Or(r.Loss, time.Second)
	r.Stable = cmp.Or(r.Stable, 5*time.Second)
	return r
}

// A retrier counts the retries of one Client.
type retrier struct {
	Retry
	rand  func() float64
	n     int
	brief int // connections since the last stable one that set n to 0
}

// maxBrief is how many restarts in a row are believed: a back end that is full
// also says something and goes.
const maxBrief = 5

// next is the wait after err: what the server asked for, and jitter on top.
func (b *retrier) next(err error) time.Duration {
	bound := tasks.Backoff(b.Base, b.Cap, b.n)
	if b.n == 0 && closeCode(err) == wsproto.CodeAbnormal {
		bound = b.Loss
	}
	b.n++
	return requestedDelay(err) + time.Duration(b.rand()*float64(bound))
}

// requestedDelay returns the Retry-After of the response that err stands for, or 0.
func requestedDelay(err error) time.Duration {
	if status, ok := errors.AsType[*StatusError](err); ok {
		return status.RetryAfter
	}
	return 0
}

// opened tells how long a connection lasted, whether it brought a message, and
// how it ended.
func (b *retrier) opened(lasted time.Duration, served bool, err error) {
	switch {
	case !served && closeCode(err) == wsproto.CodeTryAgainLater: // it has waited in vain for a backend
	case lasted >= b.Stable:
		b.n, b.brief = 0, 0
	case served && planned(closeCode(err)) && b.brief < maxBrief:
		b.n = 0
		b.brief++
	}
}

// planned reports whether a server says with code that it goes and others stay.
func planned(code wsproto.Code) bool {
	return code == wsproto.CodeGoingAway || code == wsproto.CodeServiceRestart || code == wsproto.CodeTryAgainLater
}

// closeCode is the close code err stands for: 1006 for a failed attempt, as a
// browser would say.
func closeCode(err error) wsproto.Code {
	if ended, ok := errors.AsType[*CloseError](err); ok {
		return ended.Code
	}
	if broke, ok := errors.AsType[*wsproto.CloseError](err); ok {
		return broke.Code
	}
	if errors.Is(err, ErrNoMember) {
		return wsproto.CodeTryAgainLater
	}
	return wsproto.CodeAbnormal
}

// misled reports whether a redirect was refused by us.
func misled(err error) bool {
	return errors.Is(err, ErrLoop) || errors.Is(err, ErrTooManyRedirects) || errors.Is(err, ErrDowngrade) || errors.Is(err, ErrRedirect)
}

// retryable reports whether another attempt may go better.
func retryable(err error) bool {
	if misled(err) {
		return false
	}
	if errors.Is(err, errNotTaken) || errors.Is(err, ErrLoginRedirect) { // the login may be renewed meanwhile
		return true
	}
	if ended, ok := errors.AsType[*CloseError](err); ok && errors.Is(ended.Err, ErrUndelivered) {
		return retryable(ended.Err) // the backend's code decides
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return false
	}
	if status, ok := errors.AsType[*StatusError](err); ok {
		switch status.Code {
		case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
			return true
		}
		return status.Code >= 500
	}
	switch closeCode(err) {
	case wsproto.CodeGoingAway, wsproto.CodeNoStatus, wsproto.CodeAbnormal, wsproto.CodeInternalError,
		wsproto.CodeServiceRestart, wsproto.CodeTryAgainLater, wsproto.CodeBadGateway:
		return true
	}
	return false
}
