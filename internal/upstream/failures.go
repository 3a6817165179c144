package upstream

import (
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// causes lists every value that [errorWord] can return.
var causes = [...]string{"other", "refused", "unreachable", "dns", "lost", "timeout", "unavailable"}

// Failures counts the responses with 502, 503 and 504 that a service has sent in place of a backend's. It is safe for any
// goroutine.
type Failures struct {
	table atomic.Pointer[failureTable] // nil until the first failure
}

type failureTable [3][len(causes)]struct {
	count  atomic.Uint64
	latest atomic.Pointer[error]
}

// Count counts a response that err has caused. It ignores other statuses, and f may be nil.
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
