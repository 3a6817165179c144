//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// acceptBatch bounds the accepts of one turn, refuseBatch the refusals.
	acceptBatch = 64
	refuseBatch = 64

	backoffMin = 10 * time.Millisecond
	backoffMax = time.Second
	// calmAfter is how long accepting must go well for an episode to be over.
	calmAfter = 5 * time.Second
)

// An acceptor is one loop's listening socket.
type acceptor struct {
	loop     *Loop
	listener *Listener
	fd       int
	accept   func(fd int) (int, netip.AddrPort, syscall.Errno)
	failures int     // of accept, in a row
	off      bool    // not watched until the back-off is over
	onHold   bool    // not watched until HoldAccept ends
	fresh    []*Conn // accepted in this turn
}

// ready takes a batch of waiting connections.
func (a *acceptor) ready() {
	if a.off || a.fd < 0 {
		return
	}
	a.fresh = a.fresh[:0]
	errno := a.takeBatch()
	a.readFresh()
	switch errno {
	case syscall.EAGAIN:
	case 0:
		a.loop.Post(a.ready)
	default:
		a.starve(errno)
	}
}

// takeBatch accepts until no client is waiting (EAGAIN), the batch is full (0), or
// accept fails for a reason that accepting more will not remove.
func (a *acceptor) takeBatch() syscall.Errno {
	lock := &a.loop.engine.reserve.locks[a.loop.Index()%reserveLocks]
	lock.RLock()
	defer lock.RUnlock()
	// On Linux an accept that finds nobody still allocates a socket and frees it, so asking is cheaper. Later clients cause a new event.
	queued := sysQueued(a.fd)
	for range acceptBatch {
		fd, peer, errno := a.accept(a.fd)
		if errno == 0 {
			a.failures = 0
			a.admit(fd, peer)
			if queued--; queued == 0 {
				return syscall.EAGAIN
			}
			continue
		}
		switch errno {
		case syscall.EAGAIN, syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
			syscall.EBADF, syscall.EINVAL, syscall.ENOTSOCK, syscall.EOPNOTSUPP:
			return errno
		case syscall.EINTR:
		default:
			// An error of the connection that was to be accepted, not of the listener.
			a.loop.ports[a.listener.port].aborted++
		}
	}
	return 0
}

// admit makes a conn of an accepted fd, or refuses it.
func (a *acceptor) admit(fd int, peer netip.AddrPort) {
	l := a.loop
	if limit := l.engine.exceeded(); limit != "" {
		a.refuse(fd)
		a.listener.episode.begin(l, limit, nil)
		return
	}
	l.ports[a.listener.port].accepted++
	if !inheritsKeepAlive {
		_ = setKeepAlive(fd, &l.engine.opts) // a pipe has no probes
	}
	c := l.newConn(fd, a.listener.port)
	*l.arrivals.slot(c) = arrival{c, peer}
	l.admit(c, a.listener.opts.Open)
	a.fresh = append(a.fresh, c)
}

// readFresh reads once from the conns just accepted. Often the request is there
// already. A client that is then answered and closed at once, as by a redirect, is
// never registered with the poller, which saves two system calls.
func (a *acceptor) readFresh() {
	for i, c := range a.fresh {
		a.fresh[i] = nil
		if c.flags&flagDead == 0 {
			a.loop.readOnce(c)
		}
	}
}

// starve stops accepting for a time that doubles with each failure. When fds have
// run out, it turns waiting clients away with the help of the reserve. Timers have
// ticks of 100 ms, so the shortest back-offs end at the next tick.
func (a *acceptor) starve(errno syscall.Errno) {
	l := a.loop
	l.ports[a.listener.port].failed(errno)
	a.listener.episode.begin(l, "accepting is suspended", errno)
	if errno == syscall.EMFILE || errno == syscall.ENFILE {
		l.engine.starved.Store(true)
		l.engine.checkLimits()
		if a.refuseWaiting() {
			l.Post(a.ready)
			return
		}
	}
	delay := tasks.Backoff(backoffMin, backoffMax, a.failures)
	a.failures++
	a.suspend(max(uint32(delay/tick), 1))
}

func (a *acceptor) suspend(ticks uint32) {
	a.off = true
	a.loop.unwatchListener(a.fd)
	a.loop.afterTicks(ticks, a.resume)
}

func (a *acceptor) resume() {
	if a.fd < 0 || a.onHold || !a.off {
		return
	}
	a.off = false
	if err := a.loop.watchListener(a.fd); err != nil {
		a.off = true
		a.loop.afterTicks(uint32(backoffMax/tick), a.resume)
		return
	}
	a.ready()
}

// HoldAccept leaves new connections to the kernel until goOn is called.
func (e *Engine) HoldAccept() (goOn func()) {
	each := func(fn func(*acceptor)) {
		for _, l := range e.loop {
			l.Post(func() {
				for _, a := range l.acceptors {
					fn(a)
				}
			})
		}
	}
	each(func(a *acceptor) {
		a.onHold = true
		if !a.off {
			a.off = true
			a.loop.unwatchListener(a.fd)
		}
	})
	return func() {
		each(func(a *acceptor) {
			a.onHold = false
			a.resume()
		})
	}
}

// refuseWaiting gives up the reserve fd to accept and turn away a batch of
// waiting clients; true means that there may be more of them.
func (a *acceptor) refuseWaiting() bool {
	r := &a.loop.engine.reserve
	r.lockAll()
	defer r.unlockAll()
	r.release()
	defer r.take()
	for range refuseBatch {
		fd, _, errno := a.accept(a.fd)
		if errno == syscall.ECONNABORTED {
			continue
		}
		if errno != 0 {
			return false
		}
		a.refuse(fd)
	}
	return true
}

// refuse answers fd with the listener's refusal and closes it. What the client
// has already sent is read first, so that the answer is not lost to a reset.
func (a *acceptor) refuse(fd int) {
	l := a.loop
	l.ports[a.listener.port].refused++
	p := a.listener.opts.Refusal
	if of := a.listener.opts.RefusalOf; of != nil {
		n, _ := sysRecv(fd, l.buf)
		if other := of(l.buf[:n]); other != nil {
			p = other
		}
	}
	if len(p) > 0 {
		sysSendMore(fd, p)
	}
	sysShutdown(fd)
	sysRecv(fd, l.buf)
	sysClose(fd)
}

// close takes a off its loop.
func (a *acceptor) close() {
	if a.fd < 0 {
		return
	}
	if !a.off {
		a.loop.unwatchListener(a.fd)
	}
	delete(a.loop.acceptors, a.fd)
	sysClose(a.fd)
	a.fd = -1
}

// A reserve is an fd kept for the time when none are left: closing it makes room to
// accept waiting clients one after another and refuse them. Each loop holds its lock for
// reading while it accepts, so that none of them uses the freed fd for a conn.
type reserve struct {
	fd    int // -1 when another part of the process took it
	locks [reserveLocks]struct {
		_ [64]byte // so that loops share no cache line
		sync.RWMutex
	}
}

const reserveLocks = 64

func (r *reserve) lockAll() {
	for i := range r.locks {
		r.locks[i].Lock()
	}
}

func (r *reserve) unlockAll() {
	for i := range r.locks {
		r.locks[i].Unlock()
	}
}

func (r *reserve) take() {
	fd, err := unix.Open("/dev/null", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		fd = -1
	}
	r.fd = fd
}

func (r *reserve) release() {
	if r.fd >= 0 {
		sysClose(r.fd)
		r.fd = -1
	}
}

// An episode is a time in which a listener turns clients away. It is logged when
// it begins and when it is over, however many errors it has.
type episode struct {
	open atomic.Bool
	last atomic.Uint32 // tick of the latest trouble
}

func (p *episode) begin(l *Loop, what string, err error) {
	p.last.Store(l.engine.now())
	if p.open.Swap(true) {
		return
	}
	about := []any{"component", "engine", "connections", l.engine.held(), "limit", l.engine.MaxConns()}
	if err != nil {
		about = append(about, "err", err)
	}
	l.engine.opts.Logger.Warn(what, about...)
	l.After(calmAfter, func() { p.watch(l) })
}

func (p *episode) watch(l *Loop) {
	if time.Duration(l.engine.now()-p.last.Load())*tick < calmAfter {
		l.After(calmAfter, func() { p.watch(l) })
		return
	}
	p.open.Store(false)
	l.engine.opts.Logger.Info("accepting again", "component", "engine", "connections", l.engine.held())
}
