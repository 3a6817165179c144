package members

import "github.com/kzfast/kzfast/internal/certs/acme"

// expectChallenges makes the first certificates wait until the members that are there
// answer authorities.
func (m *Members) expectChallenges() {
	if m.Joined.Open() {
		m.Log.Warn("certificate authorities get no answer for other members, because strangers can join the cluster; give it a <kz:key-file>")
	}
	for _, o := range m.Joined.Members() {
		if !o.Self {
			m.HearChallenges(o.ID, acme.Unheard)
		}
	}
}

// HearChallenges takes over the challenges that a member tells of. Whoever can tell us of
// one can get a certificate for our hosts, so that strangers must not be able to join.
func (m *Members) HearChallenges(member string, state []byte) {
	if m.ACME == nil || m.Joined.Open() {
		return
	}
	if err := m.ACME.Hear(member, state); err != nil {
		m.Log.Warn("challenges refused", "member", member, "err", err)
	}
}
