package resume

import (
	"errors"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A Session is a [*Socket] or a [*Stream]. A return has to pass the rules of its Route.
type Session interface {
	session.Session
	// Verify reports whether user may continue the session by r: [Resumed] if so. It changes nothing.
	Verify(r *Request, user string) Result

	common() *core
	// isReading reports whether the client of a closing session is still busy with what precedes the end.
	isReading() bool
	// discard ends the session and forgets it at once, because its grace period is over or its memory is needed.
	discard(why session.End)
}

// noticeTime is how long a client may take to notice that its connection is dead. What was sent to a client that seems
// connected is kept for this long beyond the grace period.
const noticeTime = 30 * time.Second

// A core is what sockets and streams have in common.
type core struct {
	session.Entry
	table   *Table
	options *Options
	wait    *wait // nil while the session is open and its client connected
	key     uint64
	secret  Secret
	charged int32 // bytes of the budget

	// The client's last address, which a netip.AddrPort would keep in twice the space.
	clientPort uint16
	clientIP   [16]byte
}

// A wait is the time in which a session expects its client to return.
type wait struct {
	session  Session
	kind     waitKind
	since    time.Time
	deadline time.Time // by package runclock
	stop     func()    // of the timer
	index    int       // in Table.evictable; -1 if the session holds no memory
	user     string    // of a session that is not listed any more
	absence  *absence  // of the kind absent

	extensions int // beyond the deadline, of noticeTime each
}

// A waitKind says why a session waits.
type waitKind uint8

const (
	absent    waitKind = iota // its client has no connection
	closing                   // it has sent its end to a client that seems connected, and awaits the acknowledgement
	lingering                 // it is over and not listed any more, but its client may have missed the end
)

func (c *core) common() *core { return c }

func (c *core) id() ID { return ID{c.table.registry.Owner, c.key} }

// RemoteAddr implements [session.Session]. It is the address of the client's latest connection.
func (c *core) RemoteAddr() netip.AddrPort {
	if c.clientIP == [16]byte{} && c.clientPort == 0 {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(netip.AddrFrom16(c.clientIP).Unmap(), c.clientPort)
}

func (c *core) setClient(a netip.AddrPort) { c.clientIP, c.clientPort = a.Addr().As16(), a.Port() }

// Describe implements [session.Session].
func (c *core) Describe(a *session.About) {
	if d, isAbsent := c.AbsentFor(); isAbsent {
		a.Absent = max(d, 1)
	}
}

// AbsentFor returns for how long the session has been without its client.
func (c *core) AbsentFor() (d time.Duration, isAbsent bool) {
	if !c.isWaiting(absent) {
		return 0, false
	}
	return time.Since(c.wait.since), true
}

func (c *core) isWaiting(kind waitKind) bool { return c.wait != nil && c.wait.kind == kind }

func userOf(s Session) string {
	c := s.common()
	if c.isWaiting(lingering) {
		return c.wait.user
	}
	return c.Worker().UserOf(s)
}

var errExpired = errors.New("no return within kz:client.grace")

// startWait has s discarded after d, unless its client returns. It replaces an earlier wait.
func startWait(s Session, kind waitKind, d time.Duration) {
	c, user, now := s.common(), userOf(s), time.Now()
	c.stopWait()
	c.wait = &wait{session: s, kind: kind, since: now, deadline: runclock.Now().Add(d), index: -1, user: user}
	c.wait.stop = c.Worker().Loop.After(d, c.wait.timeOut)
	if kind == absent {
		c.countAbsent(1)
		c.wait.absence = beginAbsence(s)
	}
	c.table.rank(c)
}

// timeOut ends the session, unless its client is only slow.
func (w *wait) timeOut() {
	switch s := w.session; {
	case w.kind == absent:
		expire(s)
	case w.kind == closing && s.isReading():
		w.extensions++
		w.stop = s.common().Worker().Loop.After(noticeTime, w.timeOut)
	default:
		s.discard(session.ByFault)
	}
}

// expire ends a session whose grace period is over.
func expire(s Session) {
	c := s.common()
	c.options.Stats.Expired.Add(1)
	c.EndedBy(session.Client, errExpired)
	s.discard(session.ByFault)
}

func (c *core) stopWait() {
	w := c.wait
	if w == nil {
		return
	}
	w.stop()
	if w.kind == absent {
		c.countAbsent(-1)
		w.absence.end()
	}
	c.table.unrank(w)
	c.wait = nil
}

func (c *core) countAbsent(n int) {
	c.options.Stats.Absent.Add(int64(n))
	c.table.registry.Budget.ReserveConns(n)
}

// noteReturn counts a return that has been verified, and ends the wait for it. A client that returns from another
// address counts toward the limits of that one.
func noteReturn(s Session, from netip.AddrPort) {
	c := s.common()
	gap, _ := c.AbsentFor()
	c.options.Stats.Returns[Resumed].Add(1)
	c.options.Stats.Gaps.Add(gap / latency.GapScale)
	c.Tally.Reconnects++
	c.setClient(from)
	if !c.isWaiting(lingering) {
		c.stopWait()
		session.Recount(s)
	}
}

// forget takes the session out of its table. Its buffers must be empty.
func (c *core) forget() {
	c.stopWait()
	c.charge(0)
	delete(c.table.sockets, c.key)
	delete(c.table.streams, c.key)
	delete(c.table.credentials, c.key)
	delete(c.table.mcpSessions, c.key)
	delete(c.table.signers, c.key)
}
