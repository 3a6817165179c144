package members

import (
	"reflect"
	"sync"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/backends"
)

// A State holds what the process knows about its cluster, and survives configuration reloads. Each configuration has
// its own [Members] that embeds the State, and one of those is active at a time.
type State struct {
	ID       string           // this member's ID
	Joined   *cluster.Cluster // nil for a standalone gateway
	Table    *balance.Directory
	Own      *Advert
	Reach    *prober
	Listing  *listing
	Arrivals balance.Arrivals

	settled      chan struct{} // closed when Joined is set; events wait for it
	incompatible outsiders     // gateways refused because of an incompatible release
	leftOut      outsiders     // gateways refused because no <connect> lists them
	newcomers    newcomers
	rebalancer   rebalancer

	mu     sync.Mutex // held while an event is handled; guards the fields below
	active *Members
	share  Share   // the load that this member reports for rebalancing
	claims *claims // verifies the targets of other members; nil if all are trusted
	// banner holds the members that the startup banner lists. It becomes nil once the cluster's events have caught up
	// with that list.
	banner []cluster.Member
	others map[string]*other
}

func newState(id string, o *Options) *State {
	s := &State{ID: id, settled: make(chan struct{}), others: make(map[string]*other)}
	s.Arrivals.Start()
	s.Table = balance.New(balance.Options{SelfID: id, Logger: o.Log})
	s.Listing = &listing{log: o.Log, report: o.Report, tasks: o.Lifetime, table: s.Table}
	s.Reach = newProber(&backends.Dialer{Log: o.Log, Tasks: o.Lifetime, Names: o.Dialer.Names}, s.Table, o.Panics)
	s.Reach.transport, s.Reach.identify = o.Transport, s.memberWithTag
	s.Own = &Advert{member: id, table: s.Table, listing: s.Listing, off: make(map[[2]string]bool), send: s.advertise}
	return s
}

// deliver passes a cluster event to the active configuration.
func (s *State) deliver(e cluster.Event) {
	<-s.settled
	if s.Joined == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.active.onEvent(e)
}

// Obstacle describes the change from old to m that requires a new process. It returns "" if there is none.
func Obstacle(old, m *Members) string {
	before, now := old.Config.Cluster, m.Config.Cluster
	membership := func(o cluster.Options) cluster.Options {
		o.Logger, o.Events, o.Before = nil, nil, nil
		return o
	}
	moved := old.Joined != nil && old.Joined.Elsewhere().IsValid() // also records the new address for the next process
	switch {
	case before != nil && now != nil && conf.Changed(conf.NewProcess, before, now) != "",
		!reflect.DeepEqual(membership(old.joining), membership(m.joining)): // these options also depend on DNS results
		return "<cluster> has changed"
	case moved:
		return "the other members reach this one at another address"
	}
	return ""
}

// Activate makes m handle the cluster's events, and makes its services the ones that this member offers. The other
// members learn of the change with the next [Advert.Publish], and see no change of membership. offers reports whether
// m's configuration has the given target for the given balancer.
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

// updateClaims turns the verification of other members' targets on or off to match the configuration, and reports
// whether that changed anything. The caller must hold m.mu.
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

// replayAdverts processes the other members' current adverts again, under m's configuration. The caller must hold m.mu.
func (m *Members) replayAdverts() {
	if m.ACME != nil {
		m.expectChallenges()
	}
	for _, e := range m.Joined.Adverts() {
		m.changed(e)
	}
}
