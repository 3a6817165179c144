package streaming

import (
	"container/list"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// A waitingList has the emulated WebSockets and event streams of a loop that wait for
// their client's next request. Those with a response are bounded by their connections;
// one that waits costs its client nothing, so their number has a bound of its own.
// At it a newcomer takes the place of one whose client has more
// than its share of them, or else of the oldest that nobody has come for. It is turned
// away when its own client is the one with too many, or when all that wait are between
// two responses.
type waitingList struct {
	lost     list.List // nobody has come for them yet, or their client has left without a word
	expected list.List // their client has been told to come back
	byClient map[netip.Addr]int32

	refusing bool      // clients are being turned away
	refused  time.Time // the latest
}

const (
	// maxShare is the part of all places that are one client's own, whoever
	// else wants one: an eighth.
	maxShare = 8
	// maxLook bounds the search for the one that has to go.
	maxLook = 256
	// calmAfter is the time without a client turned away that ends an episode.
	calmAfter = 10 * time.Second
)

func clientOf(a netip.AddrPort) netip.Addr { return clientlimit.Subscriber(a.Addr()) }

func (l *waitingList) len() int { return l.lost.Len() + l.expected.Len() }

func (l *waitingList) of(isExpected bool) *list.List {
	if isExpected {
		return &l.expected
	}
	return &l.lost
}

// add makes ch the newest of in, which is one of l's lists.
func (l *waitingList) add(in *list.List, ch session.Channel) *list.Element {
	l.byClient[clientOf(ch.RemoteAddr())]++
	return in.PushBack(ch)
}

// remove takes e off, unless it is nil.
func (l *waitingList) remove(e *list.Element) {
	if e == nil {
		return
	}
	client := clientOf(channelAt(e).RemoteAddr())
	if l.byClient[client]--; l.byClient[client] == 0 {
		delete(l.byClient, client)
	}
	l.lost.Remove(e)
	l.expected.Remove(e)
}

// above is the oldest in a list whose client has more than share.
func (l *waitingList) above(in *list.List, share int32) *list.Element {
	e := in.Front()
	for n := 0; e != nil && n < maxLook; n++ {
		if l.byClient[clientOf(channelAt(e).RemoteAddr())] > share {
			return e
		}
		e = e.Next()
	}
	return nil
}

// MakeRoom reports whether a session for the client at addr may begin, and makes
// room for it.
func (w *Table) MakeRoom(addr netip.AddrPort) bool {
	l := &w.waiting
	if l.len() < w.MaxWaiting {
		return true
	}
	share := int32(w.MaxWaiting / maxShare)
	e := l.above(&l.lost, share)
	if e == nil && l.byClient[clientOf(addr)] <= share {
		if e = l.above(&l.expected, share); e == nil {
			e = l.lost.Front()
		}
	}
	if e == nil {
		w.respondToRefusal()
		return false
	}
	ch := channelAt(e)
	session.RecordLimitExceeded(ch, session.ErrTooManyWaiting)
	ch.Abort()
	return true
}

// respondToRefusal logs the first client of an episode that is turned away.
func (w *Table) respondToRefusal() {
	l := &w.waiting
	l.refused = w.Loop.Now()
	if l.refusing {
		return
	}
	l.refusing = true
	w.Logger.Warn("session refused", "component", "session", "loop", w.Index,
		"reason", "too many sessions without a response", "limit", w.MaxWaiting)
	w.Loop.After(calmAfter, w.calm)
}

// calm ends the episode after a while without refusals.
func (w *Table) calm() {
	l := &w.waiting
	if w.Loop.Now().Sub(l.refused) < calmAfter {
		w.Loop.After(calmAfter, w.calm)
		return
	}
	l.refusing = false
	w.Logger.Info("sessions accepted again", "component", "session", "loop", w.Index)
}

func channelAt(e *list.Element) session.Channel { return e.Value.(session.Channel) }
