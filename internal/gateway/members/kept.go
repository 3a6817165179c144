package members

import (
	"cmp"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/gateway/dial"
	"github.com/kzfast/kzfast/internal/gateway/kept"
)

// KeptMembers is what this member knows of the others besides what package cluster does.
type KeptMembers struct {
	Lives  []keptOther
	Names  []dial.KeptName // by which clients reach them
	Claims []dial.KeptName
	Open   []string // members that let clients in
}

// A keptOther is a [life].
type keptOther struct {
	ID       string
	Instance uint64
	Name     string
	State    balance.State
	Since    time.Time
	Unlinked bool
}

// Keep implements [kept.Subject].
func (m *Members) Keep(*kept.Routes) KeptMembers {
	m.mu.Lock()
	defer m.mu.Unlock()
	k := KeptMembers{Names: m.Dialer.Names.Keep(), Open: m.Table.Open()}
	for id, o := range m.others {
		k.Lives = append(k.Lives, keptOther{id, o.instance, o.name, o.state, o.since, o.unlinked})
	}
	if m.claims != nil {
		k.Claims = m.claims.names.Keep()
	}
	return k
}

// Resume implements [kept.Subject]: the first client of a balancer finds the targets of all members.
func (m *Members) Resume(k KeptMembers, _ *kept.Routes) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Dialer.Names.Resume(k.Names)
	if m.claims != nil {
		m.claims.names.Resume(k.Claims)
	}
	for _, l := range k.Lives {
		m.others[l.ID] = &other{instance: l.Instance, name: cmp.Or(l.Name, l.ID), state: l.State, since: l.Since, unlinked: l.Unlinked}
	}
	for _, e := range m.Joined.Adverts() {
		m.changed(e)
	}
	for _, id := range k.Open {
		m.Table.SetOpen(id, time.Now().Add(doorProof))
	}
}
