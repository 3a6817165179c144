package session

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/latency"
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

	// EndBy tells why a conversation ended whose transport has failed; nil is [ByFault].
	EndBy func(error) End
	// Ended is told of every conversation with a client that is over; nil for nobody.
	Ended func(a About, why End, code wsproto.Code)
	// CutOff is told of every conversation that a limit or timeout ends; nil for nobody.
	CutOff func(Cutoff)

	answerTimeout time.Duration
	began         time.Time
	conversations list
	origins       origins

	// Handshakes have the delays of those that began a conversation.
	Handshakes latency.Recent
	tallies    map[tallyKey]*Tally
	// What few conversations have.
	users  map[*Entry]string    // who has logged in
	pinged map[*Entry]time.Time // when a Ping was sent that has no answer yet
	paused map[*Entry]time.Time // since when the peer is not read from
	full   map[*Entry]Transport // of peers that have much to read
	movers map[*Entry]string    // the words of clients that can move; [asked] when they are about to
	// leaving is how many of the movers have been asked.
	leaving int
	// clients are the addresses for Ended, which the kernel forgets with a lost connection.
	clients map[*Entry]netip.AddrPort

	CloseTimeout time.Duration // for the peer's Close frame

	frame wsproto.Frame
	reply reply
	open  Open
}

// DialTimeout is for each address of a back end.
const DialTimeout = 5 * time.Second

// NewWorker makes the worker of loop number index. Back ends have answerTimeout
// for their part of a WebSocket handshake; 0 is 5 s.
func NewWorker(l Loop, index int, answerTimeout time.Duration) *Worker {
	return &Worker{
		Loop: l, Index: index, began: l.Now(),
		answerTimeout: cmp.Or(answerTimeout, 5*time.Second),
		Rand:          rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
		tallies:       make(map[tallyKey]*Tally),
		users:         make(map[*Entry]string), pinged: make(map[*Entry]time.Time),
		paused: make(map[*Entry]time.Time), full: make(map[*Entry]Transport),
		movers:  make(map[*Entry]string),
		clients: make(map[*Entry]netip.AddrPort),

		CloseTimeout: 5 * time.Second,
	}
}

// Ticks is the time since the worker began in units of 10 ms, which wraps after
// 16 months. It does not follow the wall clock when that is set.
func (w *Worker) Ticks() uint32 { return uint32(w.Loop.Now().Sub(w.began) / (10 * time.Millisecond)) }

// DurationOf is how long a number of ticks lasts.
func DurationOf(ticks uint32) time.Duration { return time.Duration(ticks) * 10 * time.Millisecond }

// TicksOf is the number of ticks that d lasts.
func TicksOf(d time.Duration) uint32 { return uint32(d / (10 * time.Millisecond)) }

// A list has the conversations of one loop, in pages: one array that grows by copying
// would leave more memory behind than all entries take.
type list struct {
	pages []*[pageSize]Conversation
	n     int
}

const pageSize = 512

func (l *list) at(i int) *Conversation { return &l.pages[i/pageSize][i%pageSize] }

// Add lists c, as a conversation of r that is carried by by.
func (w *Worker) Add(c Conversation, r *Route, by Carrier) {
	l := &w.conversations
	if l.n == len(l.pages)*pageSize {
		l.pages = append(l.pages, new([pageSize]Conversation))
	}
	e := c.entry()
	e.Tally, e.index, e.id, e.began = w.Tally(r, by), int32(l.n), NewID(), w.moment()
	*l.at(l.n) = c
	l.n++
	e.Tally.Opened++
	r.Sessions.Add(1)
	if w.Ended != nil && by != Requests {
		w.clients[e] = c.RemoteAddr()
	}
}

// Remove takes c off the list. It does nothing when c is not on it, as no connection to
// a back end is.
func (w *Worker) Remove(c Conversation) {
	e := c.entry()
	e.drains()
	if e.index < 0 {
		return
	}
	l := &w.conversations
	l.n--
	last := l.at(l.n)
	(*last).entry().index = e.index
	*l.at(int(e.index)) = *last
	w.origins.set(e.index, w.origins.at(int32(l.n)))
	w.origins.set(int32(l.n), 0)
	*last, e.index = nil, -1
	e.Route().Sessions.Add(-1)
	if len(w.users) > 0 {
		delete(w.users, e)
	}
	if w.Ended != nil {
		delete(w.clients, e)
	}
	if len(w.pinged) > 0 {
		delete(w.pinged, e)
	}
	if word, moves := w.movers[e]; moves {
		delete(w.movers, e)
		if word == asked {
			w.leaving--
		}
	}
}

// Count is the number of conversations of the loop.
func (w *Worker) Count() int { return w.conversations.n }

// All gives each conversation of the loop, the latest first. They may end meanwhile.
func (w *Worker) All() iter.Seq[Conversation] {
	return func(yield func(Conversation) bool) {
		for i := w.Count() - 1; i >= 0; i-- {
			if i < w.Count() && !yield(*w.conversations.at(i)) {
				return
			}
		}
	}
}

// List appends all conversations of the loop to list.
func (w *Worker) List(list []Conversation) []Conversation {
	l := &w.conversations
	list = slices.Grow(list, l.n)
	for i := 0; i < l.n; i += pageSize {
		list = append(list, l.pages[i/pageSize][:min(pageSize, l.n-i)]...)
	}
	return list
}

// CloseSome closes up to n open conversations. HTTP requests in flight are left to finish.
func (w *Worker) CloseSome(n int, code wsproto.Code) {
	w.closeSome(n, code, func(*Entry) bool { return true })
}

// HasOnlyRequests reports whether all conversations of the loop are HTTP requests.
func (w *Worker) HasOnlyRequests() bool {
	for c := range w.All() {
		if !endsItself(c) {
			return false
		}
	}
	return true
}

// SendAway has up to n clients leave: those that can move are asked to, the others are closed
// after them.
func (w *Worker) SendAway(n int, code wsproto.Code) {
	if n -= w.MoveSome(n); n <= 0 || w.Count() == len(w.movers) {
		return
	}
	w.closeSome(n, code, func(e *Entry) bool {
		_, moves := w.movers[e]
		return !moves
	})
}

func (w *Worker) closeSome(n int, code wsproto.Code, which func(*Entry) bool) {
	for c := range w.All() {
		if n <= 0 {
			return
		}
		if e := c.entry(); e.State == StateOpen && !endsItself(c) && which(e) && closeForDrain(c, code) {
			n--
		}
	}
}

// closeForDrain closes c, and reports false if that is under way already. A WebSocket in the middle of a frame gets the
// rest of it first, because a Close frame cannot go inside another frame.
func closeForDrain(c Conversation, code wsproto.Code) bool {
	c.entry().Ends(ByDrain)
	s, ok := c.(*WebSocket)
	if !ok || !s.out.inFrame {
		c.Close(code, "")
		return true
	}
	x := s.more()
	first := x.closeCode == 0
	x.closeCode = code
	return first
}

// Kill closes c for an operator. The client is told the normal end, after which most stay away.
func (w *Worker) Kill(c Conversation) {
	c.entry().Ends(ByOperator)
	c.Close(wsproto.CodeNormal, "closed by an operator")
}

// CloseAll closes those of list that are open, n in each turn of the loop.
func (w *Worker) CloseAll(list []Conversation, n int, code wsproto.Code) {
	ids := make([]uint32, len(list))
	for i, c := range list {
		ids[i] = c.entry().id
	}
	w.closeAll(list, ids, n, code)
}

// closeAll is CloseAll; by its id a conversation is told from one that has taken its place.
func (w *Worker) closeAll(list []Conversation, ids []uint32, n int, code wsproto.Code) {
	n = min(n, len(list))
	for i, c := range list[:n] {
		if e := c.entry(); e.State == StateOpen && e.index >= 0 && e.id == ids[i] {
			e.Ends(ByDrain)
			c.Close(code, "")
		}
	}
	if n < len(list) {
		w.Loop.Post(func() { w.closeAll(list[n:], ids[n:], n, code) })
	}
}

// Leaving is the number of clients that have been asked to move and are still connected, which a
// client that waits for responses is for several seconds.
func (w *Worker) Leaving() int { return w.leaving }

// Release sends up to n clients back to the balancer, so that they find a member with less
// to do; those that are about to leave count. Only clients that a balancer let in and that go
// back there by themselves are sent.
func (w *Worker) Release(n int) {
	n -= w.leaving
	if w.Count() == 0 {
		return
	}
	first := w.Rand.IntN(w.Count())
	for i := 0; i < w.Count() && n > 0; i++ {
		c := *w.conversations.at((first + i) % w.Count())
		if e := c.entry(); e.Arrival == Returns && e.State == StateOpen && w.sendBack(c) {
			n--
		}
	}
}

// SendBack has up to n clients that which names connect again. It looks at the list from place at on downwards, and
// returns the place at which to go on, which is negative at the end. Requests end by themselves, but for tunnels.
func (w *Worker) SendBack(at, n int, which func(Conversation) bool) (next, sent int) {
	for at = min(at, w.Count()-1); at >= 0 && sent < n; at-- {
		if at >= w.Count() { // several have ended at once
			continue
		}
		c := *w.conversations.at(at)
		if e := c.entry(); e.State == StateOpen && !endsItself(c) && which(c) && w.sendBack(c) {
			sent++
		}
	}
	return at, sent
}

func endsItself(c Conversation) bool {
	r, ok := c.(interface{ Tunnels() bool })
	return ok && !r.Tunnels()
}

// sendBack has a client connect again: by a move if it can, else by a close. It reports false for one that has been
// asked to move, or cannot be asked now.
func (w *Worker) sendBack(c Conversation) bool {
	e := c.entry()
	word, moves := w.movers[e]
	if !moves {
		return closeForDrain(c, wsproto.CodeServiceRestart)
	}
	return word != asked && w.ask(e)
}
