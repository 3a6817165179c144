package session

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto"
)

// A Worker is what the conversations of one loop share: scratch memory that is
// borrowed for the length of one call, the coarse clock, and the list of them all. It
// belongs to its loop.
type Worker struct {
	Loop  Loop
	Index int    // of the loop
	Out   []byte // scratch for what is written next
	Rand  *rand.Rand
	Reuse *reuse.Guard // of the loop

	// EndBy tells why a conversation ended whose transport has failed; nil is [ByFault].
	EndBy func(error) End
	// Ended is told of every conversation with a client that is over; nil for nobody.
	Ended func(a About, why End, code wsproto.Code)
	// CutOff is told of every conversation that a limit or timeout ends; nil for nobody.
	CutOff func(Cutoff)

	// Stale is told of a conversation that begins on a retired route, before its service is; nil for nobody.
	Stale func(Session)
	// FindOwners returns the owners that the target of a conversation has at a route of the present configuration. It is nil
	// if no target can have any.
	FindOwners func(Session, *Route) []*Route
	// AnswerTimeout is for a backend's part of a WebSocket handshake.
	AnswerTimeout time.Duration

	clock         workerClock
	conversations list
	origins       origins

	// Handshakes have the delays of those that began a conversation.
	Handshakes latency.Recent
	tallies    map[tallyKey]*Tally
	// What few conversations have.
	users   map[*Entry]string    // who has logged in
	targets map[*Entry]Target    // what was asked for below the accept URI
	paused  map[*Entry]time.Time // since when the peer is not read from
	full    map[*Entry]Transport // of peers that have much to read
	movers  map[*Entry]string    // the words of clients that can move; [asked] when they are about to
	holding map[Pair]struct{}    // see SetHolding
	// leaving is how many of the movers have been asked.
	leaving int
	// clients are the addresses for Ended and RecordEnd, which the kernel forgets with a closed connection.
	clients  map[*Entry]netip.AddrPort
	accesses map[*Entry]Access // for Ended
	limits   clientLimits
	endings  endings

	CloseTimeout time.Duration // for the peer's Close frame

	Frame        wsproto.Frame // scratch for the frame that is being delivered
	HasMoreInput bool          // the read that is being handled has bytes behind that frame
	WebSockets   any           // what package websocket keeps for each loop
}

// DialTimeout is for each address of a back end.
const DialTimeout = 5 * time.Second

// NewWorker makes the worker of loop number index. Back ends have answerTimeout
// for their part of a WebSocket handshake.
func NewWorker(l Loop, index int, answerTimeout time.Duration) *Worker {
	w := &Worker{
		Loop: l, Index: index, Reuse: reuse.Of(l), clock: workerClock{began: l.Now()},
		AnswerTimeout: answerTimeout,
		Rand:          rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		tallies:       make(map[tallyKey]*Tally),
		users:         make(map[*Entry]string),
		paused:        make(map[*Entry]time.Time), full: make(map[*Entry]Transport),
		targets:  make(map[*Entry]Target),
		movers:   make(map[*Entry]string),
		holding:  make(map[Pair]struct{}),
		clients:  make(map[*Entry]netip.AddrPort),
		accesses: make(map[*Entry]Access),
		endings:  endings{pending: make(map[*Entry]Ending)},
		limits:   clientLimits{make(map[*Entry]clientlimit.Claim), make(map[*Entry]*clientlimit.Meter), make(map[*Entry][]*Route)},
	}
	w.Reuse.OnPanic(w.resetScratch)
	w.Reuse.AddScratch(&w.Out)
	return w
}

// resetScratch forgets what an interrupted call has borrowed or collected.
func (w *Worker) resetScratch() {
	w.Out, w.Frame, w.HasMoreInput = nil, wsproto.Frame{}, false
}

// Ticks is the time since the worker began in units of 10 ms, which wraps after
// 16 months. It leaves out pauses of the process, and does not follow the wall clock when that is set.
func (w *Worker) Ticks() uint32 { return w.clock.read(w.Loop).ticks }

// A workerClock has the times since a worker began. Each message needs them, so they are converted once a tick.
type workerClock struct {
	began  time.Time
	isSet  bool
	tick   uint32 // of the loop, for which the times hold
	ticks  uint32
	uptime time.Duration
}

// read brings c up to date with the clocks of l.
func (c *workerClock) read(l Loop) *workerClock {
	if tick := l.Tick(); tick != c.tick || !c.isSet {
		c.tick, c.isSet = tick, true
		c.ticks, c.uptime = TicksOf(l.RunTime().Sub(c.began)), l.Now().Sub(c.began)
	}
	return c
}

// DurationOf is how long a number of ticks lasts.
func DurationOf(ticks uint32) time.Duration { return time.Duration(ticks) * 10 * time.Millisecond }

// TicksOf is the number of ticks that d lasts.
func TicksOf(d time.Duration) uint32 { return uint32(d / (10 * time.Millisecond)) }

// Add lists c, as a conversation of r that is carried by by.
func (w *Worker) Add(c Session, r *Route, by Carrier) {
	e := c.entry()
	e.Tally, e.id, e.began = w.Tally(r, by), NewID(), w.moment()
	w.conversations.add(c)
	e.Tally.Opened++
	r.state().sessions.AddOn(w.Index, 1)
	if r.isRetired() && w.Stale != nil {
		w.Stale(c)
	}
	if w.Ended != nil && (by != Requests || !IsRequest(c)) {
		w.clients[e] = c.RemoteAddr()
	}
}

// Remove takes c off the list. It does nothing when c is not on it, as no connection to
// a back end is.
func (w *Worker) Remove(c Session) {
	e := c.entry()
	e.NoteDrained()
	delete(w.endings.pending, e)
	if e.index < 0 {
		return
	}
	w.conversations.remove(e, &w.origins)
	e.Route().state().sessions.AddOn(w.Index, -1)
	e.ReleaseLimits()
	delete(w.limits.owners, e)
	delete(w.users, e)
	delete(w.targets, e)
	delete(w.accesses, e)
	delete(w.clients, e)
	if word, moves := w.movers[e]; moves {
		delete(w.movers, e)
		if word == asked {
			w.leaving--
		}
	}
}

// Count is the number of conversations of the loop.
func (w *Worker) Count() int { return w.conversations.n }

// Unlisted returns the entry of a request at r that is counted, but is no session: no list, drain or reload sees it.
func (w *Worker) Unlisted(r *Route) Entry { return Entry{Tally: w.Tally(r, Requests), index: -1} }

// Tick is the resolution of the loop's clock.
const Tick = 100 * time.Millisecond

// LargePayload is the payload size from which moving costs more than a second
// system call's share of the work.
const LargePayload = 8 << 10

// WritePayload writes p, which is not copied if it is large and no other frame of the current read can share its system call.
func (w *Worker) WritePayload(t Transport, p []byte) {
	if len(p) >= LargePayload && !w.HasMoreInput {
		t.Send(p)
	} else {
		t.Write(p)
	}
}

// Mask is that of a new frame.
func (w *Worker) Mask() (m [4]byte) {
	binary.LittleEndian.PutUint32(m[:], w.Rand.Uint32())
	return m
}
