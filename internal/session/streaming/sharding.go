package streaming

import (
	"crypto/rand"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/wsproto/wse"
)

// A session that outlives its connections is found by the ID in its URLs. The ID alone determines the session's loop:
// IDs are drawn at random until one hashes to the loop that creates the session, which reveals nothing about other IDs.
// A request that arrives on another loop is moved to the session's loop with its connection.

// NewID returns a random ID that hashes to this loop.
func (w *Table) NewID() wse.ID {
	var random [wse.RandomLen]byte
	for {
		rand.Read(random[:])
		if id, ok := wse.MakeID(random[:]); ok && w.homeOf(&id) == w.Index {
			return id
		}
	}
}

// homeOf returns the index of the loop to which id hashes.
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

// Strays records the sessions that live on a different loop than their ID hashes to, because the process before a
// binary upgrade had a different number of loops. It is safe for any goroutine.
type Strays struct {
	n  atomic.Int64
	at sync.Map // the loop index, by session ID
}

// stray records that the session id lives on this loop, unless the ID hashes to this loop anyway.
func (w *Table) stray(id *wse.ID) {
	if w.homeOf(id) != w.Index {
		w.strays.at.Store(*id, w.Index)
		w.strays.n.Add(1)
	}
}

// forget removes the session id from [Strays], if it is recorded there.
func (w *Table) forget(id *wse.ID) {
	if s := w.strays; s.n.Load() > 0 {
		if _, found := s.at.LoadAndDelete(*id); found {
			s.n.Add(-1)
		}
	}
}

// LoopOf returns the index of the loop that owns the session id, if that session exists.
func (w *Table) LoopOf(id *wse.ID) int {
	if s := w.strays; s.n.Load() > 0 {
		if at, found := s.at.Load(*id); found {
			return at.(int)
		}
	}
	return w.homeOf(id)
}
