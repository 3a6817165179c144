package load

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// queuedRound saturates a server that is faster than the generator. It stops the server, fills the listen queue with
// clients and their requests, and lets the server continue. That repeats until end.
func (u *churner) queuedRound(end time.Time) (int64, error) {
	g, before := u.g, u.count
	for more := true; more; more = time.Now().Before(end) {
		u.budget, g.conns = int64(g.o.Conns), nil
		if err := errors.Join(g.signal(unix.SIGSTOP), u.start(g.o.Conns), g.signal(unix.SIGCONT)); err != nil {
			return 0, err
		}
		if err := g.until("queued clients", u.progress, func() bool { return u.active == 0 }); err != nil {
			return 0, err
		}
	}
	return u.count - before, nil
}

// signal sends s to the server's processes.
func (g *generator) signal(s unix.Signal) (err error) {
	for _, pid := range g.pids {
		err = errors.Join(err, unix.Kill(pid, s))
	}
	return err
}
