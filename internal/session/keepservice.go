package session

import "net/netip"

// StillServesAt is [StillServes] for a connection to a back end whose client has gone. It is
// counted with the service and accept URI where it began.
func StillServesAt(far Channel, service, accept string) {
	e := far.entry()
	by := dialedBy(far)
	for k, t := range e.Worker().tallies {
		if k.dialed && k.by == by && t.Route != nil && t.Route.Name == service && t.Route.Accept == accept {
			e.Tally = t
			t.Opened++
			e.began = e.Worker().moment()
			return
		}
	}
}

// A Claim is the visitor of an upgraded connection, by which its site counts a connection to a back end until Left.
type Claim interface {
	Left()
	// Placement describes that connection for a snapshot.
	Placement() Placement
}

// A Placement says which backend a [Claim] counts for, and why.
type Placement struct {
	Backend   string         // its URI
	HashKey   uint64         // by which it was chosen, or 0
	Pin       uint64         // of the client's session, or 0
	RelayedTo netip.AddrPort // its address, if the connection goes through another member
}

// A ClaimHolder is a service that counts upgraded connections with their backends, whichever service has made them.
type ClaimHolder interface {
	// RestoreClaim counts a connection of the previous process, whose remote address is peer.
	RestoreClaim(p Placement, peer netip.AddrPort) Claim
	// MigrateClaim takes over a claim after a reload.
	MigrateClaim(Claim)
}
