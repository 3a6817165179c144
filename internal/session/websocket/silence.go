package websocket

import (
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A silence is how long a peer has said nothing (protocol.md §2.4): it is pinged
// after half of the inactivity timeout, and given up after the whole. It holds the
// ticks of the last sign of life, above the flags below.
type silence uint32

const (
	pinged   silence = 1 << iota
	paused           // the peer is not read from, so its silence means nothing
	reports          // the peer gets progress reports
	flags    = pinged | paused | reports
	flagBits = 3
)

// A due is what has to be done about a silence.
type due uint8

const (
	dueNothing due = iota
	duePing
	dueEnd
)

func (s *silence) heard(w *session.Worker) { *s = silence(w.Ticks()<<flagBits) | *s&(paused|reports) }

// asked says that the peer is pinged only now.
func (s *silence) asked(w *session.Worker) {
	*s = silence(w.Ticks()<<flagBits) | *s&(paused|reports) | pinged
}

// pause and resume say that the peer is not read from, and that it is again.
func (s *silence) pause() { *s |= paused }

func (s *silence) resume(w *session.Worker) {
	if *s&paused != 0 {
		*s &= reports
		s.heard(w)
	}
}

func (s silence) lasts(w *session.Worker) time.Duration {
	return session.DurationOf((w.Ticks()<<flagBits - uint32(s&^flags)) >> flagBits)
}

// check says what the silence so far makes due.
func (s *silence) check(w *session.Worker, limit time.Duration) due {
	if *s&paused != 0 {
		s.heard(w)
	}
	switch silent := s.lasts(w); {
	case *s&pinged != 0 && silent >= limit-session.Tick:
		return dueEnd
	case *s&pinged == 0 && silent >= limit/2-session.Tick:
		s.pingedAfter(w, limit/2)
		return duePing
	}
	return dueNothing
}

// pingedAfter notes a Ping that was due after a silence of d. If it is late, the peer still has all its time to answer.
func (s *silence) pingedAfter(w *session.Worker, d time.Duration) {
	s.shortenTo(w, d)
	*s |= pinged
}

// allow leaves the peer half of a limit, which may be new to it, to show that it is there.
func (s *silence) allow(w *session.Worker, limit time.Duration) {
	if limit > 0 {
		s.shortenTo(w, limit/2)
	}
}

func (s *silence) shortenTo(w *session.Worker, d time.Duration) { s.set(w, min(s.lasts(w), d)) }

func (s *silence) set(w *session.Worker, d time.Duration) {
	*s = silence((w.Ticks()-session.TicksOf(d))<<flagBits) | *s&flags
}

// next is the time until check has something else to say.
func (s silence) next(w *session.Worker, limit time.Duration) time.Duration {
	half := limit / 2
	if s&pinged == 0 {
		limit = half
	}
	return max(min(limit-s.lasts(w), half), time.Millisecond) // a Pong may start the next silence at any time
}

// inactivity is the timeout of that name, 0 for none.
func (s *Conn) inactivity() time.Duration {
	if s.dials() {
		return s.extra.dialed.Inactivity
	}
	return s.Tally.Route.Options.Inactivity
}

// arm sets the timer for the next thing that silence makes due: the peer's
// of the inactivity timeout, ours of the idle timeout that the vendor's handshake
// promised (protocol.md §2.4, §3.7).
func (s *Conn) arm() {
	limit := s.inactivity()
	if s.hasBegunClosing() { // which has the timer
		return
	}
	if limit <= 0 {
		s.armLink()
		return
	}
	next := s.silence.next(s.Worker(), limit)
	if s.promises() {
		next = min(next, max(s.extra.ext.quiet(s.Worker()), time.Millisecond))
	}
	s.t.SetTimeout(next)
}

// AdvanceHeartbeat brings the next heartbeat forward by a pause of the process, during which the client's timeout went on.
func (s *Conn) AdvanceHeartbeat(pause time.Duration) {
	w, limit := s.Worker(), s.inactivity()
	if s.State != session.StateOpen || limit <= 0 {
		return
	}
	if s.silence&pinged == 0 {
		s.silence.set(w, min(s.silence.lasts(w)+pause, limit/2))
	}
	if s.promises() {
		s.extra.ext.lastWrite -= session.TicksOf(pause)
	}
	s.arm()
}

// Timeout implements [session.Handler].
func (s *Conn) Timeout() {
	limit := s.inactivity()
	switch {
	case s.State == session.StateEnded || s.shaking():
		s.lose(os.ErrDeadlineExceeded)
		s.t.Abort()
		return
	case s.hasBegunClosing():
		s.checkClosing()
		return
	case limit <= 0:
		s.checkLink()
		return
	}
	switch s.silence.check(s.Worker(), limit) {
	case dueEnd:
		if s.isReading() || s.keptWaiting() {
			s.silence.heard(s.Worker())
			break
		}
		if s.isBehind() {
			s.Loses()
		}
		s.lose(os.ErrDeadlineExceeded)
		s.t.Close()
		return
	case duePing:
		if s.isReading(); s.isBehind() { // its progress is measured from here, and it has the whole timeout for that
			s.silence.asked(s.Worker())
		}
		s.signal(wsx.Ping)
	}
	if s.promises() && s.extra.ext.quiet(s.Worker()) < session.Tick {
		s.signal(wsx.Pong)
	}
	s.arm()
}

// isReading is [session.ReadProgress.Look]. A peer without a backlog costs no memory.
func (s *Conn) isReading() bool {
	if s.extra != nil {
		return s.extra.reading.Look(s.Worker(), s.t)
	}
	var first session.ReadProgress
	if first.Look(s.Worker(), s.t); first.IsBehind() {
		s.more().reading = first
	}
	return false
}

func (s *Conn) isBehind() bool { return s.extra != nil && s.extra.reading.IsBehind() }

// signal sends a Ping or Pong in the way the peer understands. A peer that does not read
// is pinged when it does.
func (s *Conn) signal(what wsx.Signal) {
	switch {
	case s.textPings():
		s.extra.ext.owe(s, what)
	case what == wsx.Ping && (s.out.inFrame || s.t.Over()):
		s.more().ping = true
	case what == wsx.Ping:
		s.ping()
	case !s.out.inFrame:
		s.control(wsproto.OpPong, nil)
	case s.more().pong == nil:
		s.owePong(nil)
	}
}

// keptWaiting reports whether the peer could not be pinged because the frame under
// way has not ended, and that is not the peer's doing: it reads, and owes no part of
// a message itself.
func (s *Conn) keptWaiting() bool {
	return s.extra != nil && s.extra.ping && !s.t.Over() && s.decoder().Idle()
}

// Silence returns the time since the peer's last sign of life.
func (s *Conn) Silence() time.Duration {
	if s.silence&paused != 0 {
		return 0
	}
	return s.silence.lasts(s.Worker())
}

// armLink sets the timer of a link whose receiver limits its silence.
func (s *Conn) armLink() {
	limiter := s.linkReceiver()
	if limiter == nil || s.State != session.StateOpen || s.hasBegunClosing() {
		return
	}
	ping, limit := limiter.SilenceLimits(s)
	if ping <= 0 {
		return
	}
	next := ping - s.Silence()
	if s.silence&pinged != 0 {
		next = min(ping, limit-s.Silence()) // a Pong starts the next silence
	}
	s.t.SetTimeout(max(next, session.Tick))
}

// checkLink is [Conn.Timeout] for such a link.
func (s *Conn) checkLink() {
	limiter := s.linkReceiver()
	if limiter == nil {
		return
	}
	switch ping, limit := limiter.SilenceLimits(s); {
	case ping <= 0:
	case s.silence&pinged == 0 && s.Silence() >= ping-session.Tick:
		s.silence.pingedAfter(s.Worker(), ping)
		s.signal(wsx.Ping)
	case s.silence&pinged != 0 && s.Silence() >= limit-session.Tick && !s.keptWaiting():
		limiter.ClientGone()
	}
	s.armLink()
}
