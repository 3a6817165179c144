package upstream

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// causes lists every value that [errorWord] can return.
var causes = [...]string{"other", "refused", "unreachable", "dns", "lost", "timeout", "unavailable"}

// Failures counts the 502, 503 and 504 responses that a service has generated itself, by cause. It is safe for
// concurrent use.
type Failures struct {
	table atomic.Pointer[failureTable] // nil until the first failure
}

type failureTable [3][len(causes)]struct {
	count  atomic.Uint64
	latest atomic.Pointer[error]
}

// Count counts a 502, 503 or 504 response under the cause of err. It ignores other statuses, and f may be nil.
func (f *Failures) Count(status int, err error) {
	if i := status - http.StatusBadGateway; f != nil && err != nil && i >= 0 && i < len(failureTable{}) {
		if f.table.Load() == nil {
			f.table.CompareAndSwap(nil, new(failureTable))
		}
		c := &f.table.Load()[i][max(slices.Index(causes[:], errorWord(err)), 0)]
		c.latest.Store(&err)
		c.count.Add(1)
	}
}

// Each calls yield for each status and cause that has occurred, with the reason for its latest response.
func (f *Failures) Each(yield func(status int, cause, reason string, count uint64)) {
	table := f.table.Load()
	if table == nil {
		return
	}
	for i := range table {
		for j, cause := range causes {
			if n := table[i][j].count.Load(); n > 0 {
				yield(http.StatusBadGateway+i, cause, outage.Reason(*table[i][j].latest.Load()), n)
			}
		}
	}
}

// LogEntry describes a connection attempt to the leased endpoint for the access log. err is nil if the attempt
// succeeded.
func (l *Lease) LogEntry(elapsed time.Duration, err error) (u session.BackendUse) {
	if err != nil {
		u.Errors, u.Error = 1, errorWord(err)
	}
	if l.endpoint != nil {
		u.Addr, u.Time = l.endpoint.Addr, elapsed
	}
	return u
}

// Unserved returns the access log entry for a client that got no backend. It names err but does not count it, because
// the entry of the last attempt may have done so already.
func Unserved(err error) session.BackendUse { return session.BackendUse{Error: errorWord(err)} }

// errorWord returns the one-word cause of err for logs and metrics. The error's own text is not used, because it may
// quote a request.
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
