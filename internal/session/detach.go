package session

import (
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A Detacher is a [Conversation] that may carry a resumable session of a gateway behind this one.
type Detacher interface {
	// Detach disconnects the client if it will continue that session on a new connection, and reports whether it has.
	Detach(code wsproto.Code) bool
}

// minDetachAge keeps a client whose load balancer sends it back to a draining member from reconnecting all the time.
const minDetachAge = time.Second

// DetachSome disconnects up to n clients of the workers that lose nothing by it. Safe for any goroutine; it does not wait.
func DetachSome(workers []*Worker, n int, code wsproto.Code) {
	share(workers, n, func(w *Worker, q *quota) {
		w.Walk(func(c Conversation) bool {
			if d, ok := c.(Detacher); ok && c.entry().State == StateOpen && w.age(c.entry()) >= minDetachAge {
				q.spend(func() bool { return d.Detach(code) })
			}
			return !q.isSpent()
		}, nil)
	})
}
