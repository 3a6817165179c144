package front

import "github.com/kzfast/kzfast/internal/session"

// An upgradeRelay is an upgrade through a site after a reload: a relay that still counts as a connection to its back end,
// so that draining the back end closes it and waits for it.
type upgradeRelay struct {
	*relay
	claim session.Claim // nil if the back end is not configured any more
}

// Served is for [session.Served].
func (u *upgradeRelay) Served() any { return u.claim }

// Keep implements [session.Keeper].
func (u *upgradeRelay) Keep(p session.Passage) (any, bool) {
	k := &KeptRelay{Client: u.remote, Member: u.member, Refused: u.deaf}
	if u.claim != nil {
		k.BackEnd = u.claim.BackEnd()
	}
	return u.keep(k, &u.expiry, p)
}

// reclaim has the site of p count the connection to the back end, if it still has that back end.
func (u *upgradeRelay) reclaim(backEnd string, p Passage) {
	site, ok := p.(session.Reclaimer)
	if !ok || u.far.t == nil {
		return
	}
	if u.claim = site.Reclaim(u.w.Worker, backEnd, u.far.t.RemoteAddr()); u.claim != nil {
		u.far.t.SetHandler(claimedEnd{&u.far, u.claim})
	}
}

// A claimedEnd is the far end of an upgradeRelay.
type claimedEnd struct {
	*relayEnd
	claim session.Claim
}

// Closed implements [session.Handler].
func (e claimedEnd) Closed(err error) {
	e.claim.Left()
	e.relayEnd.Closed(err)
}
