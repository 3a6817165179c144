package load

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/bench/proc"
)

// queuedRound saturates a server that is faster than the generator. It stops the server, fills the listen queue with
// clients and their requests, and lets the server continue. That repeats until end.
func (u *churner) queuedRound(end time.Time) (int64, error) {
	g, before := u.g, u.count
	for more := true; more; more = time.Now().Before(end) {
		u.budget, g.conns = int64(g.o.Conns), nil
		if err := errors.Join(proc.Signal(g.pids, unix.SIGSTOP), u.start(g.o.Conns), proc.Signal(g.pids, unix.SIGCONT)); err != nil {
			return 0, err
		}
		if err := g.until("queued clients", u.progress, func() bool { return u.active == 0 }); err != nil {
			return 0, err
		}
	}
	return u.count - before, nil
}
