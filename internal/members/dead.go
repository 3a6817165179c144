package members

import "github.com/kzfast/kzfast/cluster"

// gone takes a dead member out of all that clients are sent by.
func (m *Members) gone(e cluster.Event) {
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
