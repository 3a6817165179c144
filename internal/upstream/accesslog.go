package upstream

import (
	"errors"
	"io"
	"net/http"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// LogEntry describes an attempt at the leased endpoint for the access log. err is nil unless it has failed.
func (l *Lease) LogEntry(elapsed time.Duration, err error) (u session.BackendUse) {
	if err != nil {
		u.Errors, u.Error = 1, errorWord(err)
	}
	if l.endpoint != nil {
		u.Addr, u.Time = l.endpoint.Addr, elapsed
	}
	return u
}

// Unserved returns the access log entry for a client that got no backend. It names err but does not count it, because the
// entry of the last attempt may have done so already.
func Unserved(err error) session.BackendUse { return session.BackendUse{Error: errorWord(err)} }

// errorWord returns the one-word cause of err for logs and metrics. The error's own text is not used, because it may quote
// a request.
func errorWord(err error) string {
	switch status := outage.Status(err); {
	case status == http.StatusGatewayTimeout:
		return "timeout"
	case status == http.StatusServiceUnavailable:
		return "unavailable"
	case errors.Is(err, outage.ErrUnknownName):
		return "dns"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "refused"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "unreachable"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return "lost"
	}
	return "other"
}
