package members

import (
	"cmp"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/util/resolver"
)

// KeptMembers is the snapshot of what this member knows about the others, apart from the state of package cluster.
type KeptMembers struct {
	Lives  []keptOther
	Names  []resolver.KeptName // resolved host names of backends and of the members' client ports
	Claims []resolver.KeptName
}

// A keptOther is the snapshot of an [other].
type keptOther struct {
	ID       string
	Instance uint64
	Name     string
	State    balance.State
	Since    time.Time
	Unlinked bool
}

// Snapshot saves what is known about the other members in k, for a binary upgrade. It leaves k.Names to the caller.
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

// Restore applies a snapshot, so that a balancer knows the targets of all members before its first client arrives.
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
}
