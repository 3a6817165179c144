package acme

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// retryDelay is the delay before retrying a member that has not responded, or is ordering a certificate.
	retryDelay = time.Second
	// discovery is how long a member that starts alone waits to find other members.
	discovery = 3 * time.Second
)

// IsFetching reports whether a starting member may still get certificates from the others. It turns false permanently
// before this member's first order, so readiness can depend on it without blocking the CA's challenge.
func (m *Manager) IsFetching() bool {
	select {
	case <-m.replica.fetched:
		return false
	default:
		return m.o.Ask != nil && m.o.Starting
	}
}

// follow fetches certificates from each member whose revision changes, until ctx ends. If a starting member finds no
// other members, its initial fetch ends only [discovery] after it was last known to be cut off from the cluster.
func (r *replica) follow(ctx context.Context) {
	began, finish := time.Now(), sync.OnceFunc(func() { close(r.fetched) })
	defer finish()
	searched := began // when other members were last known to be out of reach
	for r.o.Ask != nil {
		members, alone, moved := r.board.sharers()
		isSearching := alone && r.o.Starting && time.Since(began) < patience
		if isSearching && r.o.IsCutOff != nil && r.o.IsCutOff() {
			searched = time.Now()
		}
		complete := r.pull(ctx, members) && (!isSearching || time.Since(searched) >= discovery)
		if complete || time.Since(began) >= patience {
			finish()
		}
		var again <-chan time.Time
		if !complete {
			again = time.After(retryDelay)
		}
		select {
		case <-ctx.Done():
			return
		case <-moved:
		case <-again:
		}
	}
}

// pull fetches from the members that have a new revision, and reports whether all of them have responded.
func (r *replica) pull(ctx context.Context, members map[string]string) (complete bool) {
	r.mu.Lock()
	maps.DeleteFunc(r.pulled, func(member, revision string) bool { return members[member] != revision })
	maps.DeleteFunc(members, func(member, _ string) bool { return r.pulled[member] != "" })
	r.mu.Unlock()

	complete = true
	for _, a := range r.fetchAll(ctx, members, "") {
		if a.err != nil {
			complete = false
			r.log.Debug("certificates not fetched", "member", a.member, "err", a.err)
			continue
		}
		r.mu.Lock()
		r.pulled[a.member] = members[a.member]
		r.mu.Unlock()
	}
	return complete
}

// sharers returns the revision of each other member that shares certificates, or "" for a member that has not yet
// announced whether it does. alone reports that no other member uses ACME. moved is closed when the result changes.
func (b *board) sharers() (members map[string]string, alone bool, moved <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	members = make(map[string]string)
	for member, s := range b.others {
		if s.Revision != "" || s.Unheard {
			members[member] = s.Revision
		}
	}
	return members, len(b.others) == 0, b.moved
}
