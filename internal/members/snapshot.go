package members

import (
	"cmp"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// KeptMembers is what this member knows of the others besides what package cluster does.
type KeptMembers struct {
	Lives  []keptOther
	Names  []resolver.KeptName // of backends, and by which clients reach members
	Claims []resolver.KeptName
	Open   []string // unused; releases up to 1.7.0 list the members that let clients in
}

// A keptOther is an [other].
type keptOther struct {
	ID       string
	Instance uint64
	Name     string
	State    balance.State
	Since    time.Time
	Unlinked bool
}

// Snapshot fills in all of k but the Names.
func (m *Members) Snapshot(k *KeptMembers) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for id, o := range m.others {
		k.Lives = append(k.Lives, keptOther{id, o.instance, o.name, o.state, o.since, o.unlinked})
	}
	if m.claims != nil {
		k.Claims = m.claims.names.Snapshot()
	}
}

// Restore takes over what Snapshot has filled in, so that the first client of a balancer finds the targets of all members.
func (m *Members) Restore(k *KeptMembers) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.claims != nil {
		m.claims.names.Restore(k.Claims)
	}
	for _, l := range k.Lives {
		m.others[l.ID] = &other{instance: l.Instance, name: cmp.Or(l.Name, l.ID), state: l.State, since: l.Since, unlinked: l.Unlinked}
	}
	m.replayAdverts()
	m.forgetReplaced(m.Config.Cluster.MemberName) // an earlier release has kept this member's predecessor
}
