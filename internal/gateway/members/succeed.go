package members

import (
	"reflect"
	"sync"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
)

// An eventRelay gives the events of the cluster to the running generation.
type eventRelay struct {
	mu sync.Mutex // held for each event
	to *Members
}

func (r *eventRelay) deliver(e cluster.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.to.onEvent(e)
}

// Obstacle says which change from old to m needs a new process, or returns "".
func Obstacle(old, m *Members) string {
	before, now := old.Config.Cluster, m.Config.Cluster
	membership := func(o cluster.Options) cluster.Options {
		o.Logger, o.Events, o.Before = nil, nil, nil
		return o
	}
	switch {
	case before != nil && now != nil && conf.Changed(conf.NewProcess, before, now) != "",
		!reflect.DeepEqual(membership(old.joining), membership(m.joining)): // which also depends on what names resolve to
		return "<cluster> has changed"
	case old.Joined != nil && old.Joined.Elsewhere().IsValid():
		return "the other members reach this one at another address"
	}
	return ""
}

// Succeed has m take the membership over from old, which tells the others nothing from now on. They see
// no member come or go.
func Succeed(old, m *Members) {
	m.Own.succeed(old.Own)
	defer m.Own.FillTable()
	if m.Joined == nil {
		return
	}
	m.relay = old.relay
	m.relay.mu.Lock()
	defer m.relay.mu.Unlock()
	m.relay.to = m
	close(m.settled)
	watchCluster(m)
	m.Resume(old.Keep(nil), nil)
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, o := range m.others {
		if o.unlinked && o.advert != nil {
			m.Table.SetLink(id, false)
		}
	}
	m.strangers.succeed(&old.strangers)
	m.leftOut.succeed(&old.leftOut)
	m.newcomers.succeed(&old.newcomers)
}

// succeed makes a the only advert that is sent. What differs from that of old is logged when it is published.
func (a *Advert) succeed(old *Advert) {
	old.mu.Lock()
	old.send = func([]byte) {}
	last := old.last
	old.mu.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last = last
}

func (s *outsiders) succeed(old *outsiders) {
	old.mu.Lock()
	defer old.mu.Unlock()
	s.list, old.list = old.list, nil
}

func (n *newcomers) succeed(old *newcomers) {
	old.mu.Lock()
	defer old.mu.Unlock()
	n.started, n.joined, old.joined = old.started, old.joined, nil
	n.latest.Store(old.latest.Load())
}
