package resume

import (
	"container/list"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// A session whose client is disconnected counts toward the connection limits, but gives up its slot when another client
// needs it. Enabling resumption therefore never locks out a client that would otherwise be admitted.

// AnyClient is the key for [Registry.Displace] that matches every absent session.
const AnyClient = 1

// reviewInterval is how often a session without a client checks whether a queued client needs its backend connection.
// The interval only delays the queued client, and lets the session survive a short disconnect.
const reviewInterval = 2 * time.Second

// An absenceIndex lists the absent sessions of all loops under the key of each limit that counts them, longest absent
// first.
type absenceIndex struct {
	mu    sync.Mutex // no other lock is acquired while it is held
	byKey map[uint64]*list.List
}

// absenceKeys holds the keys under which an absent session is listed: AnyClient, its address, its user and its
// [MCPSession]. An unused key is 0.
type absenceKeys [4]uint64

// An absence is the entry of one session in the [absenceIndex].
type absence struct {
	session    Session
	stopReview func()

	// The following fields are guarded by absenceIndex.mu. The session's loop is the only writer of keys, and may read
	// that field without the lock.
	keys        absenceKeys
	elements    [len(absenceKeys{})]*list.Element
	isDisplaced bool
}

func beginAbsence(s Session) *absence {
	a := &absence{session: s}
	a.refresh()
	return a
}

// refresh lists the session under its current limits, which a reload may have changed, and schedules the next review.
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
	if holder := session.BackendHolderOf(a.session); holder != nil && holder.PromiseSlot() {
		a.displace()
	}
}

func (a *absence) end() {
	a.stopReview()
	a.session.common().table.registry.absences.setKeys(a, absenceKeys{})
}

var errDisplaced = errors.New("absent, and another client needed its place at a connection limit")

// displace ends the session because its connection slot has been given to another client. It does so even if the
// session's own client has just resumed.
func (a *absence) displace() {
	if c := a.session.common(); c.State != session.StateEnded {
		c.options.Stats.Displaced.Add(1)
		c.EndedBy(session.Client, errDisplaced)
		a.session.discard(session.ByFault)
	}
}

// Displace frees a slot under each of the connection limits that keys identify, by ending the session whose client has
// been disconnected longest. It ends none and reports false unless every key has such a session. It is safe for any
// goroutine; the sessions end asynchronously, on their loops.
func (r *Registry) Displace(keys ...uint64) bool {
	taken := r.absences.take(keys)
	for _, a := range taken {
		a.session.common().table.w.Loop.Post(a.displace)
	}
	return len(taken) > 0
}

// MakeRoom ends the longest absent session if absent sessions keep the member above kz:maximum.connections.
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

// unlist removes a from all lists. The caller must hold x.mu.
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
