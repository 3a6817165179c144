package api

import "net/netip"

// A BalancerURI is one balancer URI and its targets, as one member sees them.
type BalancerURI struct {
	URI      string   `json:"uri"`
	Policy   string   `json:"policy"`
	Affinity string   `json:"affinity"`
	Targets  []Target `json:"targets"`
	Reason   string   `json:"reason,omitempty"` // why this member's service for it does not run, or is not offered
}

// Usable is the number of targets that serve clients.
func (b *BalancerURI) Usable() (n int) {
	for _, t := range b.Targets {
		if t.State == "active" || t.State == "full" {
			n++
		}
	}
	return n
}

// A Target is where clients or connections are sent.
type Target struct {
	URI      string `json:"uri"`
	Member   string `json:"member,omitempty"` // that offers it; "" for a back end
	State    string `json:"state"`            // active, suspect (clients may not get in, or they fail there), ejected (no link to the member), full, draining, disabled, hidden (by another target of the member), refused (its member may not offer it), down; of back ends also unsteady, faulty, slow, untested (before its first health check), and drained (by an operator)
	Secure   bool   `json:"secure,omitempty"`
	Sessions int    `json:"sessions"`         // of its member, as last told
	Sent     uint64 `json:"sent"`             // clients that the answering member sent there
	Reason   string `json:"reason,omitempty"` // of any other state than active, and of an unchecked backend

	// Success is the share of recent clients that have succeeded at a balancer's target, from 0 to 1; nil if none are known.
	Success *float64 `json:"success,omitempty"`

	// Of a backend.
	Unchecked  bool            `json:"unchecked,omitempty"` // it is active only because nothing has tried it lately
	LastMinute BackEndTraffic  `json:"lastMinute,omitzero"`
	Pinned     *PinnedSessions `json:"pinned,omitempty"`
	Addresses  []Address       `json:"addresses,omitempty"` // if its host is a name
	Transport  string          `json:"transport,omitempty"` // the address that is dialed, if the URI has another
}

// A Question is about a client that is not there yet.
type Question struct {
	Balancer string     `json:"balancer"`
	Client   netip.Addr `json:"client,omitzero"`
	Cookie   string     `json:"cookie,omitempty"` // Cookie header of a client that was here before
	Secure   bool       `json:"secure"`
	Kind     string     `json:"kind"` // ws, http, sse; "" is the URI's own
}

// A Choice is the answer of a balancer, with the reason for each target.
type Choice struct {
	Target  string    `json:"target"`           // "" when there is none
	Action  string    `json:"action"`           // redirect, serve, relay, none
	Reason  string    `json:"reason,omitempty"` // for the action
	Reasons []Verdict `json:"reasons"`
}

// A Verdict says what speaks for or against a target.
type Verdict struct {
	Target string  `json:"target"`
	Member string  `json:"member"`
	Chance float64 `json:"chance"` // 0 to 1, of a client without a cookie, unless that leads it to an avoided member
	Reason string  `json:"reason"`
}
