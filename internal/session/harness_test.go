package session

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/wsproto"
)

// A tape is a Transport that records what a session does with it.
type tape struct {
	transport.Defaults
	out     bytes.Buffer
	sends   int // calls that would be system calls
	lends   int // those of them that lent
	handler Handler
	paused  bool
	over    bool
	closed  bool
	aborted bool
	timeout time.Duration
	limit   int
	pending int
}

func (t *tape) Write(p []byte)             { t.out.Write(p) }
func (t *tape) Send(p []byte)              { t.sends++; t.out.Write(p) }
func (t *tape) Lend(p []byte)              { t.lends++; t.Send(p) }
func (t *tape) Pending() int               { return t.pending }
func (t *tape) Backlog() (int64, bool)     { return -int64(t.pending), t.pending > 0 }
func (t *tape) Over() bool                 { return t.over }
func (t *tape) SetLimit(n int)             { t.limit = n }
func (t *tape) SetHighWater(int)           {}
func (t *tape) Pause()                     { t.paused = true }
func (t *tape) Resume()                    { t.paused = false }
func (t *tape) Close()                     { t.closed = true }
func (t *tape) CloseFast()                 { t.closed = true }
func (t *tape) Abort()                     { t.aborted = true }
func (t *tape) SetTimeout(d time.Duration) { t.timeout = d }
func (t *tape) SetHandler(h Handler)       { t.handler = h }
func (t *tape) RemoteAddr() netip.AddrPort { return netip.MustParseAddrPort("127.0.0.9:5000") }
func (t *tape) data(p []byte)              { t.handler.Data(p) }
func (t *tape) take() (b []byte)           { b = bytes.Clone(t.out.Bytes()); t.out.Reset(); return b }

// A stillLoop is a Loop whose time the test moves.
type stillLoop struct {
	now    time.Time
	posts  []func()
	timers []*stillTimer
	dials  []*tape
	onDial func(addr netip.AddrPort, t *tape)
}

type stillTimer struct {
	due time.Time
	fn  func() // nil when stopped or fired
}

func (l *stillLoop) Post(fn func()) bool { l.posts = append(l.posts, fn); return true }
func (l *stillLoop) Now() time.Time      { return l.now }
func (l *stillLoop) After(d time.Duration, fn func()) func() {
	t := &stillTimer{l.now.Add(d), fn}
	l.timers = append(l.timers, t)
	return func() { t.fn = nil }
}

func (l *stillLoop) Dial(to DialInfo, open func(Transport) Handler) {
	if to.Path == (datagramPath{framed: true}) {
		open = AsDatagrams(open)
	}
	t := &tape{}
	l.dials = append(l.dials, t)
	t.handler = open(t)
	if l.onDial != nil {
		l.onDial(to.Addr, t)
	}
}

// A datagramPath carries datagrams, on a stream if it is framed.
type datagramPath struct{ framed bool }

func (datagramPath) CarriesDatagrams() bool { return true }

// echoService answers as service/echo does.
type echoService struct {
	Terminal
	opened int
	closed []wsproto.Code
}

func (e *echoService) Open(Channel, *Request) Receiver {
	e.opened++
	return e
}
func (e *echoService) Frame(ch Channel, f *wsproto.Frame) {
	ch.SendFrame(f)
	if ch.Over() {
		ch.Pause()
	}
}
func (e *echoService) Drained(ch Channel)                         { ch.Resume() }
func (e *echoService) Closed(_ Channel, c wsproto.Code, _ []byte) { e.closed = append(e.closed, c) }

func newTestWorker() (*Worker, *stillLoop) {
	l := &stillLoop{now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	w := NewWorker(l, 0, 5*time.Second)
	w.CloseTimeout = 5 * time.Second
	return w, l
}

// accept begins a conversation of route and returns its connection.
func accept(w *Worker, route *Route, u *Upgrade) *tape {
	c := &tape{}
	w.Accept(c, route, u)
	return c
}

func upgraded(w *Worker, route *Route) *tape { return accept(w, route, &Upgrade{}) }

var mask = [4]byte{0x37, 0xFA, 0x21, 0x3D}

func masked(op wsproto.Opcode, fin bool, payload []byte) []byte {
	b := wsproto.AppendMaskedHeader(nil, op, fin, false, int64(len(payload)), mask)
	n := len(b)
	b = append(b, payload...)
	wsproto.Mask(b[n:], mask, 0)
	return b
}

func plain(op wsproto.Opcode, fin bool, payload []byte) []byte {
	return append(wsproto.AppendHeader(nil, op, fin, false, int64(len(payload))), payload...)
}
