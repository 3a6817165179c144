package members

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
)

// An Advert is what this member offers: one entry per balance URI of each service that takes clients. It is read
// by the member itself and, in a cluster, by all others.
type Advert struct {
	member  string
	table   *balance.Directory
	listing *listing
	send    func(advert []byte)                                     // to the others
	Offer   func(balance.State, map[[2]string]bool) *balance.Advert // what the services offer in a state, but for off

	Probes ReadinessProbes // by which load balancers ask for the state

	Full  atomic.Bool // there is no room for another client
	mu    sync.Mutex
	state balance.State
	off   map[[2]string]bool // balance and accept URIs to which balancers send no clients for now
	last  *balance.Advert
	since time.Time // of its state
}

// tells is the state that others hear of. mu is held.
func (a *Advert) tells() balance.State {
	if a.state == balance.Up && a.Full.Load() {
		return balance.Full
	}
	return a.state
}

// Publish sets the member's state and tells everybody.
func (a *Advert) Publish(state balance.State) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.state = state
	a.advertise()
}

// Republish tells everybody after a service became available or ceased to be.
func (a *Advert) Republish() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.state == balance.Up || a.state == balance.Draining {
		a.advertise()
		a.listing.soon()
	}
}

func (a *Advert) setFull(full bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if full == a.Full.Load() {
		return
	}
	a.Full.Store(full)
	if a.state == balance.Up {
		a.advertise()
	}
}

// setOffer replaces Offer, and forgets the disabled targets that are not offered any more.
func (a *Advert) setOffer(offer func(balance.State, map[[2]string]bool) *balance.Advert, offers func(balancer, target string) bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.Offer = offer
	maps.DeleteFunc(a.off, func(ref [2]string, _ bool) bool { return !offers(ref[0], ref[1]) })
}

// FillTable puts our own targets into our own table before a balancer of ours
// listens: one that is asked first of all must not know of nobody.
func (a *Advert) FillTable() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.table.Set(a.member, a.Offer(cmp.Or(a.state, balance.Up), a.off))
}

func (a *Advert) advertise() {
	state := a.tells()
	now := a.Offer(state, a.off)
	before := a.last
	if before == nil || before.State != state {
		a.since = time.Now()
	}
	a.last = now
	a.table.Set(a.member, now)
	a.listing.offer(before, now)
	a.send(now.Append(nil))
}

// republishLoad puts our own count into our own table.
func (a *Advert) republishLoad(n uint32) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.last != nil {
		sample := *a.last
		sample.Conns = n
		a.table.Set(a.member, &sample)
	}
}

// Begins is the state in which this member comes into service.
func (a *Advert) Begins() balance.State {
	a.mu.Lock()
	defer a.mu.Unlock()
	return cmp.Or(a.state, balance.Up)
}

// Enable has balancers send clients to a target of ours, or none; false when it is so already.
func (a *Advert) Enable(balancer, target string, enabled bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	ref := [2]string{balancer, target}
	if a.off[ref] != enabled {
		return false
	}
	if enabled {
		delete(a.off, ref)
	} else {
		a.off[ref] = true
	}
	a.advertise()
	a.listing.soon()
	return true
}

// Snapshot returns what an upgrade must not change.
func (a *Advert) Snapshot() (state balance.State, since time.Time, full bool, off [][2]string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.state, a.since, a.Full.Load(), slices.Collect(maps.Keys(a.off))
}

// Restore goes on with it; false when the member had not begun to take clients.
func (a *Advert) Restore(state balance.State, since time.Time, full bool, off [][2]string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, ref := range off {
		a.off[ref] = true
	}
	if state != balance.Up && state != balance.Draining {
		return false
	}
	a.state, a.since = state, since
	a.Full.Store(full)
	a.last = a.Offer(a.tells(), a.off)
	return true
}
