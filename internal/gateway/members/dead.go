package members

import (
	"slices"

	"github.com/kzfast/kzfast/cluster"
)

// removeMember removes a member that has failed or left from the balancer table and from the ACME manager.
func (m *Members) removeMember(e cluster.Event) {
	id := e.Member.ID
	m.Table.Drop(id)
	// Gossip may declare a failure before the link times out, and then no LinkDown follows.
	// A member that leaves has already closed its connections.
	if !e.Left {
		m.Verify(id)
	}
	if m.ACME != nil {
		m.ACME.Forget(id)
	}
	o := m.other(id)
	last := o.advert
	o.advert, o.claim = nil, nil
	eventLog{m}.memberDown(e, last)
	m.forgetReplaced(o.name)
	m.forgetOldAddresses(e.Member.Instance)
}

// forgetReplaced forgets offline members with the given name if a newer member has that name at another address, as
// happens with the pods of a StatefulSet. The successor may join before the failure is detected, and may be this
// member. The caller must hold m.mu.
func (m *Members) forgetReplaced(name string) {
	if m.Joined == nil {
		return
	}
	var namesakes []cluster.Other
	if name == m.Config.Cluster.MemberName {
		namesakes = append(namesakes, cluster.Other{Member: m.Joined.Self(), Online: true})
	}
	for _, o := range m.Joined.Others() {
		if known := m.others[o.ID]; known != nil && known.name == name {
			namesakes = append(namesakes, o)
		}
	}
	for _, old := range namesakes {
		// A member that started earlier is not a successor: the two were given the same name by mistake.
		i := slices.IndexFunc(namesakes, func(o cluster.Other) bool { return o.Online && o.Started.After(old.Started) })
		if !old.Online && i >= 0 && m.Joined.Forget(old.ID) == nil {
			m.Log.Info("member moved", "name", name, "from", old.ID, "member", namesakes[i].ID)
		}
	}
}

// forgetOldAddresses forgets the failed entries of a process that is now online at a new address. The caller must hold
// m.mu.
func (m *Members) forgetOldAddresses(instance uint64) {
	if m.Joined == nil {
		return
	}
	lives := slices.DeleteFunc(m.Joined.Others(), func(o cluster.Other) bool { return o.Instance != instance })
	i := slices.IndexFunc(lives, func(o cluster.Other) bool { return o.Online })
	for _, old := range lives {
		if i >= 0 && !old.Online && !old.Left && m.Joined.Forget(old.ID) == nil {
			m.Log.Info("member moved", "from", old.ID, "member", lives[i].ID)
		}
	}
}
