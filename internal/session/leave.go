package session

import (
	"slices"

	"github.com/kzfast/kzfast/wsproto"
)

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
