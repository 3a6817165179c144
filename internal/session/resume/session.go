package resume

import (
	"errors"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/internal/util/runclock"
)

// A Session is a [*Socket] or a [*Stream]. A resume request has to pass the admission rules of the session's Route.
type Session interface {
	session.Session
	// Verify returns [Resumed] if user may resume the session with r, and otherwise the reason why not. It has no side
	// effects.
	Verify(r *Request, user string) Result

	common() *core
	// isReading reports whether the client of a closing session is still receiving the messages that were queued before
	// the close.
	isReading() bool
	// discard ends the session and forgets it at once, because its grace period is over or its memory is needed.
	discard(why session.End)
}

// noticeTime is how long a client may take to notice that its connection is dead. Data sent to a client that seems
// connected is retained for this long beyond the grace period.
const noticeTime = 30 * time.Second

// A core holds the state that [Socket] and [Stream] have in common.
type core struct {
	session.Entry
	table   *Table
	options *Options
	wait    *wait // nil while the session is open and its client connected
	key     uint64
	secret  Secret
	charged int32 // bytes charged to the memory budget

	// clientPort and clientIP are the client's latest address. A netip.AddrPort would take twice the space.
	clientPort uint16
	clientIP   [16]byte
}

// A wait is the state of a session that is waiting for its client, with a timeout.
type wait struct {
	session  Session
	kind     waitKind
	since    time.Time
	deadline time.Time // when the wait times out, on the clock of package runclock
	stop     func()    // stops the timer
	index    int       // the index in Table.evictable; -1 if the session holds no memory
	user     string    // the user's name, which the worker forgets when the session ends
	absence  *absence  // the entry in the index of disconnected sessions; nil unless kind is absent

	extensions int // how often the deadline has been extended by noticeTime
}

// A waitKind says why a session waits.
type waitKind uint8

const (
	absent    waitKind = iota // the client has no connection
	closing                   // the end message was sent to a connected client, and is not yet acknowledged
	lingering                 // the session has ended, but the client may have missed the end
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

// startWait starts a timer that discards s after d, unless its client resumes. It replaces any earlier wait.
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

// timeOut handles the wait's deadline. It ends the session, unless the session is closing and its client is still
// reading.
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

// noteResume counts a verified resume request, and stops the session's wait. A client that resumes from a new address
// counts toward the limits of that address.
func noteResume(s Session, from netip.AddrPort) {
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
