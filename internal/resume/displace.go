package resume

import (
	"container/list"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// An absent session holds its place at every connection limit only until another client needs that. Without resumption
// the place would be free.

// AnyClient is the key for [Registry.Displace] under which every absent session counts.
const AnyClient = 1

// reviewInterval is how often an absent session looks for a client that waits for its backend. That client is only
// delayed, so a short interruption costs no session.
const reviewInterval = 2 * time.Second

// A SlotHolder is the service's side of a session that counts toward kz:connect.maximum.
type SlotHolder interface {
	// PromiseSlot reports whether a queued client needs the slot. If so, the session must end.
	PromiseSlot() bool
}

// An absenceIndex lists the absent sessions of all loops by the limits that count them, the longest absent first.
type absenceIndex struct {
	mu    sync.Mutex // a leaf
	byKey map[uint64]*list.List
}

// absenceKeys are AnyClient, and the keys of the address, the user and the [MCPSession]; 0 for none.
type absenceKeys [4]uint64

// An absence is one session in the index.
type absence struct {
	session    Session
	stopReview func()

	// Guarded by absenceIndex.mu, except that the session's loop, which alone writes keys, may read them.
	keys        absenceKeys
	elements    [len(absenceKeys{})]*list.Element
	isDisplaced bool
}

func beginAbsence(s Session) *absence {
	a := &absence{session: s}
	a.refresh()
	return a
}

// refresh lists the session under its present limits, which a reload may change.
func (a *absence) refresh() {
	c := a.session.common()
	client := c.Route().Options.Clients.Keys(c.RemoteAddr().Addr(), userOf(a.session))
	if keys := (absenceKeys{AnyClient, client[0], client[1], uint64(c.table.mcpSessions[c.key])}); keys != a.keys {
		c.table.registry.absences.setKeys(a, keys)
	}
	a.stopReview = c.Worker().Loop.After(reviewInterval, a.review)
}

func (a *absence) review() {
	a.refresh()
	if holder, ok := a.session.Served().(SlotHolder); ok && holder.PromiseSlot() {
		a.displace()
	}
}

func (a *absence) end() {
	a.stopReview()
	a.session.common().table.registry.absences.setKeys(a, absenceKeys{})
}

var errDisplaced = errors.New("absent, and another client needed its place at a connection limit")

// displace ends the session even if its client has just returned, since its place is taken.
func (a *absence) displace() {
	if c := a.session.common(); c.State != session.StateEnded {
		c.options.Stats.Displaced.Add(1)
		c.EndedBy(session.Client, errDisplaced)
		a.session.discard(session.ByFault)
	}
}

// Displace ends the longest absent session of each key, and reports whether it has. It ends none unless every key has
// one. It is safe for any goroutine; the sessions end soon, on their loops.
func (r *Registry) Displace(keys ...uint64) bool {
	taken := r.absences.take(keys)
	for _, a := range taken {
		a.session.common().table.w.Loop.Post(a.displace)
	}
	return len(taken) > 0
}

// MakeRoom displaces a session if the absent ones keep the member above kz:maximum.connections.
func (r *Registry) MakeRoom() {
	if r.Budget != nil && r.Budget.Overbooked() {
		r.Displace(AnyClient)
	}
}

func (x *absenceIndex) take(keys []uint64) (taken []*absence) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, key := range keys {
		if x.byKey[key] == nil {
			return nil
		}
		if !slices.ContainsFunc(taken, func(a *absence) bool { return slices.Contains(a.keys[:], key) }) {
			taken = append(taken, x.byKey[key].Front().Value.(*absence))
		}
	}
	for _, a := range taken {
		x.unlist(a)
		a.isDisplaced = true
	}
	return taken
}

func (x *absenceIndex) setKeys(a *absence, keys absenceKeys) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.unlist(a)
	if a.keys = keys; x.byKey == nil {
		x.byKey = make(map[uint64]*list.List)
	}
	for i, key := range keys {
		if key == 0 || a.isDisplaced {
			continue
		}
		if x.byKey[key] == nil {
			x.byKey[key] = list.New()
		}
		a.elements[i] = x.byKey[key].PushBack(a)
	}
}

// unlist is called with mu held.
func (x *absenceIndex) unlist(a *absence) {
	for i, e := range a.elements {
		if e == nil {
			continue
		}
		l := x.byKey[a.keys[i]]
		if l.Remove(e); l.Len() == 0 {
			delete(x.byKey, a.keys[i])
		}
	}
	clear(a.elements[:])
}
