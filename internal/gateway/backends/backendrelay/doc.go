// Package backendrelay lets a member that cannot reach the backends of a service connect to them through one that can.
//
//	client ──▶ member ══ cluster port, keyed TLS ══▶ peer ──▶ backend
//
// The member keeps its client, applies all rules and chooses the backend. The peer connects to that address as it would
// for a client of its own, and splices the two connections. It connects only to addresses that it offers, and never
// through a third member. Package upstream decides when a pool needs a relay.
//
//	wire.go       the offer in the advert, and the request on a link
//	directory.go  what the peers offer, and which one is preferred
//	services.go   what this member offers
//	link.go       the peer's side of a connection
//	departure.go  a peer that drains, stops or freezes
//	snapshot.go   links in an upgrade
//	report.go     the alarms and the metrics
package backendrelay
