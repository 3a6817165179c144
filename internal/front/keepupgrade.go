package front

import "github.com/kzfast/kzfast/internal/session"

// An upgradeRelay is an upgrade through a site after a reload: a relay that still counts as a connection to its back end,
// so that draining the back end closes it and waits for it.
type upgradeRelay struct {
	*relay
	claim session.Claim // nil if no site counts it
}

// Served implements [session.Session].
func (u *upgradeRelay) Served() any { return u.claim }

// Keep implements [session.Session].
func (u *upgradeRelay) Keep(p session.Passage) (any, bool) {
	k := &KeptRelay{Client: u.remote, Member: u.member, Refused: u.deaf}
	if u.claim != nil {
		k.setPlacement(u.claim.Placement())
	}
	return u.keep(k, &u.expiry, p)
}

func (k *KeptRelay) setPlacement(p session.Placement) {
	k.BackEnd, k.HashKey, k.Pin, k.RelayedTo = p.Backend, p.HashKey, p.Pin, p.RelayedTo
}

// restoreClaim has the site of p count the connection to the backend.
func (u *upgradeRelay) restoreClaim(k *KeptRelay, p Passage) {
	site, ok := p.(session.ClaimHolder)
	if !ok || k.BackEnd == "" || u.far.t == nil {
		return
	}
	u.claim = site.RestoreClaim(session.Placement{Backend: k.BackEnd, HashKey: k.HashKey, Pin: k.Pin, RelayedTo: k.RelayedTo}, u.far.t.RemoteAddr())
	u.far.t.SetHandler(claimedEnd{&u.far, u})
}

// A claimedEnd is the far end of an upgradeRelay.
type claimedEnd struct {
	*relayEnd
	upgrade *upgradeRelay
}

// Closed implements [session.Handler].
func (e claimedEnd) Closed(err error) {
	e.upgrade.claim.Left()
	e.relayEnd.Closed(err)
}
