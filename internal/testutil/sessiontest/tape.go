package sessiontest

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/transport"
)

// A Tape is a Transport that records what a session does with it.
type Tape struct {
	transport.Defaults
	Out     bytes.Buffer
	Sends   int // calls that would be system calls
	lends   int // those of them that lent
	Handler session.Handler
	Paused  bool
	IsOver  bool
	Closed  bool
	Aborted bool
	Timeout time.Duration
	limit   int
	Queued  int
}

func (t *Tape) Write(p []byte)               { t.Out.Write(p) }
func (t *Tape) Send(p []byte)                { t.Sends++; t.Out.Write(p) }
func (t *Tape) Lend(p []byte)                { t.lends++; t.Send(p) }
func (t *Tape) Pending() int                 { return t.Queued }
func (t *Tape) Backlog() (int64, bool)       { return -int64(t.Queued), t.Queued > 0 }
func (t *Tape) Congested() bool              { return t.IsOver }
func (t *Tape) SetLimit(n int)               { t.limit = n }
func (t *Tape) SetHighWater(int)             {}
func (t *Tape) Pause()                       { t.Paused = true }
func (t *Tape) Resume()                      { t.Paused = false }
func (t *Tape) Close()                       { t.Closed = true }
func (t *Tape) CloseFast()                   { t.Closed = true }
func (t *Tape) Abort()                       { t.Aborted = true }
func (t *Tape) SetTimeout(d time.Duration)   { t.Timeout = d }
func (t *Tape) SetHandler(h session.Handler) { t.Handler = h }
func (t *Tape) RemoteAddr() netip.AddrPort   { return netip.MustParseAddrPort("127.0.0.9:5000") }
func (t *Tape) Data(p []byte)                { t.Handler.Data(p) }
func (t *Tape) Take() (b []byte)             { b = bytes.Clone(t.Out.Bytes()); t.Out.Reset(); return b }

// A StillLoop is a Loop whose time the test moves.
type StillLoop struct {
	Time   time.Time
	Posts  []func()
	Timers []*stillTimer
	Dials  []*Tape
	onDial func(addr netip.AddrPort, t *Tape)
}

type stillTimer struct {
	Due time.Time
	Fn  func() // nil when stopped or fired
}

func (l *StillLoop) Post(fn func()) bool                             { l.Posts = append(l.Posts, fn); return true }
func (l *StillLoop) Now() time.Time                                  { return l.Time }
func (l *StillLoop) RunTime() time.Time                              { return l.Time }
func (l *StillLoop) Tick() uint32                                    { return uint32(l.Time.UnixNano()) }
func (l *StillLoop) AfterRealTime(d time.Duration, fn func()) func() { return l.After(d, fn) }
func (l *StillLoop) After(d time.Duration, fn func()) func() {
	t := &stillTimer{l.Time.Add(d), fn}
	l.Timers = append(l.Timers, t)
	return func() { t.Fn = nil }
}

func (l *StillLoop) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	if to.Path == (DatagramPath{Framed: true}) {
		open = session.AsDatagrams(open)
	}
	t := &Tape{}
	l.Dials = append(l.Dials, t)
	t.Handler = open(t)
	if l.onDial != nil {
		l.onDial(to.Addr, t)
	}
}

// A DatagramPath carries datagrams, on a stream if it is framed.
type DatagramPath struct{ Framed bool }

func (DatagramPath) CarriesDatagrams() bool { return true }

// NewWorker returns a worker on a loop whose time stands still.
func NewWorker() (*session.Worker, *StillLoop) {
	l := &StillLoop{Time: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	w := session.NewWorker(l, 0, 5*time.Second)
	w.CloseTimeout = 5 * time.Second
	return w, l
}

// Turn runs what was posted, but not what that posts, and reports whether there was anything. It allocates nothing.
func (l *StillLoop) Turn() bool {
	n := len(l.Posts)
	for i := range n {
		l.Posts[i]()
	}
	l.Posts = slices.Delete(l.Posts, 0, n)
	return n > 0
}

// Sending has the test say by pending whether the peer has received everything.
func (t *Tape) Sending() bool { return t.Queued > 0 }
