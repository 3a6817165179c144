package emulation

import (
	"crypto/rand"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/wsproto/wse"
)

// Sessions that outlive a connection are found again by an id that stands in
// a URL. The id alone says which loop has its session: it is drawn at random
// until its hash names the loop that draws it, which tells nobody anything
// about other ids. A request that arrives on another loop is moved there with
// its connection.

// newID draws an id for a session of this loop.
func (w *Table) newID() wse.ID {
	var random [wse.RandomLen]byte
	for {
		rand.Read(random[:])
		if id, ok := wse.MakeID(random[:]); ok && w.homeOf(&id) == w.Index {
			return id
		}
	}
}

// homeOf is the index of the loop that id names.
func (w *Table) homeOf(id *wse.ID) int {
	if w.Loops <= 1 {
		return w.Index
	}
	h := uint64(14695981039346656037) // FNV-1a
	for _, c := range id {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return int((h >> 32) % uint64(w.Loops))
}

// Strays are the sessions that another loop has than their ids name:
// the old process had another number of loops. Safe for any goroutine.
type Strays struct {
	n  atomic.Int64
	at sync.Map // index of the loop by id
}

// stray notes where the session of id is, if the id does not say so.
func (w *Table) stray(id *wse.ID) {
	if w.homeOf(id) != w.Index {
		w.strays.at.Store(*id, w.Index)
		w.strays.n.Add(1)
	}
}

// forget ends what stray began.
func (w *Table) forget(id *wse.ID) {
	if s := w.strays; s.n.Load() > 0 {
		if _, found := s.at.LoadAndDelete(*id); found {
			s.n.Add(-1)
		}
	}
}

// LoopOf is the index of the loop that has the session, if there is one.
func (w *Table) LoopOf(id *wse.ID) int {
	if s := w.strays; s.n.Load() > 0 {
		if at, found := s.at.Load(*id); found {
			return at.(int)
		}
	}
	return w.homeOf(id)
}
