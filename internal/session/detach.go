package session

import (
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// minDetachAge keeps a client whose load balancer sends it back to a draining member from reconnecting all the time.
const minDetachAge = time.Second

// DetachSome disconnects up to n clients of the workers that lose nothing by it. Safe for any goroutine; it does not wait.
func DetachSome(workers []*Worker, n int, code wsproto.Code) {
	share(workers, n, func(w *Worker, q *quota) {
		w.Walk(func(c Session) bool {
			if c.entry().State == StateOpen && c.entry().Age() >= minDetachAge {
				q.spend(func() bool { return c.Detach(code) })
			}
			return !q.isSpent()
		}, nil)
	})
}
