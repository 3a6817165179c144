package members

import (
	"reflect"
	"sync"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/backends/dial"
)

// A State is what the process knows of its cluster. It outlasts reloads. Each configuration has a [Members] of its own on
// top of it, and one of them is active.
type State struct {
	ID       string           // of this member
	Joined   *cluster.Cluster // nil: standalone
	Table    *balance.Directory
	Own      *Advert
	Reach    *reach
	Listing  *listing
	Arrivals balance.Arrivals

	settled      chan struct{} // closed when Joined is set; events wait for it
	incompatible outsiders     // their release is not understood here
	leftOut      outsiders     // no connect names them
	newcomers    newcomers
	rebalancer   rebalancer

	mu     sync.Mutex // held for each event; guards what follows
	active *Members
	share  Share   // of this member
	claims *claims // nil: every target counts
	// banner are the members of the first banner until the events have come
	// that far; then nil.
	banner []cluster.Member
	others map[string]*other
}

func newState(id string, o *Options) *State {
	s := &State{ID: id, settled: make(chan struct{}), others: make(map[string]*other)}
	s.Arrivals.Start()
	s.Table = balance.New(balance.Options{SelfID: id, Logger: o.Log})
	s.Listing = &listing{log: o.Log, report: o.Report, tasks: o.Lifetime, table: s.Table}
	s.Reach = newReach(&dial.Dialer{Log: o.Log, Tasks: o.Lifetime, Names: o.Dialer.Names}, s.Table, o.Panics)
	s.Reach.transport, s.Reach.identify = o.Transport, s.memberWithTag
	s.Own = &Advert{member: id, table: s.Table, listing: s.Listing, off: make(map[[2]string]bool), send: s.advertise}
	return s
}

// deliver gives an event of the cluster to the active configuration.
func (s *State) deliver(e cluster.Event) {
	<-s.settled
	if s.Joined == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.active.onEvent(e)
}

// Obstacle says which change from old to m needs a new process, or returns "".
func Obstacle(old, m *Members) string {
	before, now := old.Config.Cluster, m.Config.Cluster
	membership := func(o cluster.Options) cluster.Options {
		o.Logger, o.Events, o.Before = nil, nil, nil
		return o
	}
	moved := old.Joined != nil && old.Joined.Elsewhere().IsValid() // also tells the next process where to
	switch {
	case before != nil && now != nil && conf.Changed(conf.NewProcess, before, now) != "",
		!reflect.DeepEqual(membership(old.joining), membership(m.joining)): // which also depends on what names resolve to
		return "<cluster> has changed"
	case moved:
		return "the other members reach this one at another address"
	}
	return ""
}

// Activate has m handle the events of the cluster, and makes its services the ones that this member offers. The other
// members hear of that with the next [Advert.Publish], and see no member come or go. offers reports whether m has a target.
func (m *Members) Activate(offers func(balancer, target string) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.active = m
	m.Own.setOffer(m.Offer, offers)
	if m.Joined == nil {
		return
	}
	if changed := m.updateClaims(); changed || m.ACME != nil {
		m.replayAdverts()
	}
}

// updateClaims starts or stops judging what other members offer, and reports whether it has. Held lock: mu.
func (m *Members) updateClaims() (changed bool) {
	wanted := m.Joined.Open() && !m.Config.Cluster.Insecure
	switch {
	case wanted == (m.claims != nil):
		return false
	case wanted:
		m.claims = &claims{log: m.Log, self: m.Joined.Self().Addr.Addr(), found: m.Joined.Found, others: m.others}
	default:
		m.claims = nil
		for _, o := range m.others {
			o.claim = nil
		}
	}
	return true
}

// replayAdverts applies the configuration to what the other members have said so far. Held lock: mu.
func (m *Members) replayAdverts() {
	if m.ACME != nil {
		m.expectChallenges()
	}
	for _, e := range m.Joined.Adverts() {
		m.changed(e)
	}
}
