package balance

import (
	"fmt"
	"math"
	"slices"

	"github.com/kzfast/kzfast/balance/outcomes"
)

// A Diagnosis describes the health of a member or of one target for operators, based on its recent clients.
type Diagnosis struct {
	// Member is the ID of the cluster member.
	Member string
	// Condition is [Failing] if a service fails its clients, [Unreached] if redirected clients do not arrive, and
	// [Active] if the member is healthy.
	Condition Standing
	// IsAvoided is true if balancers send no new clients to the member. An unhealthy member is not avoided if balancers
	// are configured only to observe, or if it takes no clients anyway.
	IsAvoided bool
	// Streak is the number of consecutive clients that have failed. It is 0 while the member is healthy.
	Streak int
	// Service names the failing service. It is set only in the diagnosis of a whole member that is [Failing].
	Service string
	// Limit is the name of the configuration option whose limit caused the latest failures, or "" if no limit did.
	Limit string

	// total holds the counts of successes and failures from which the success rate is computed.
	total outcomes.Estimate
}

// SuccessRate returns the fraction of recent clients that have succeeded, rounded down to three decimals, or nil if
// none have been reported. It is 0 while the member is unhealthy: such a member gets so few clients that its earlier
// successes would still dominate the rate.
func (x *Diagnosis) SuccessRate() *float64 {
	share, ok := x.total.Share()
	switch {
	case x.Condition != Active:
		share = 0
	case !ok:
		return nil
	}
	const perMille = 1000
	share = math.Floor(perMille*share) / perMille
	return &share
}

// Reason returns a phrase for logs and alarms that says why the member or target is unhealthy, or "" if it is
// healthy.
func (x *Diagnosis) Reason() string {
	cause := ""
	if x.Limit != "" {
		cause = " at the limit " + x.Limit
	}
	switch {
	case x.Condition == Active:
		return ""
	case x.Condition == Unreached:
		return fmt.Sprintf("the last %d clients redirected to it have not arrived", x.Streak)
	case x.Service == "":
		return fmt.Sprintf("its last %d clients have failed%s", x.Streak, cause)
	}
	return fmt.Sprintf("the last %d clients of its service %s have failed%s", x.Streak, x.Service, cause)
}

// diagnose describes the health of t. A failing service takes precedence over redirects that do not arrive. The caller
// must hold Directory.mu.
func (t *Target) diagnose() Diagnosis {
	x := Diagnosis{Member: t.Member, total: t.sessions.estimate}
	sessions, arrived := &t.sessions.assessment, &t.arrived.assessment
	switch {
	case sessions.IsIll:
		x.Condition, x.Streak, x.Limit = Failing, sessions.Streak(), t.sessions.estimate.Limit.Option()
	case arrived.IsIll:
		x.Condition, x.Streak = Unreached, arrived.Streak()
	}
	x.IsAvoided = sessions.IsAvoided || arrived.IsAvoided
	return x
}

// Diagnoses describes the health of each member that advertises targets, sorted by member ID.
func (d *Directory) Diagnoses() (list []Diagnosis) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range d.order {
		if m := d.members[id]; len(m.targets) > 0 {
			list = append(list, m.diagnose())
		}
	}
	return list
}

// diagnose describes the health of m, which must have a target. The result names the first failing service, if any,
// and has the success rate of all services together. The caller must hold Directory.mu.
func (m *member) diagnose() Diagnosis {
	worst := m.targets[0].diagnose()
	if i := slices.IndexFunc(m.targets, func(t *Target) bool { return t.sessions.assessment.IsIll }); i >= 0 {
		worst = m.targets[i].diagnose()
		worst.Service = m.targets[i].service
	}
	worst.total = m.total()
	return worst
}

// total adds up the successes, failures and connection attempts of all of m's services. The caller must hold
// Directory.mu.
func (m *member) total() (sum outcomes.Estimate) {
	// A service may have several targets, but must be counted only once.
	counted := make(map[string]bool)
	for _, t := range m.targets {
		if e := &t.sessions.estimate; !counted[t.service] {
			counted[t.service] = true
			sum.Successes += e.Successes
			sum.Failures += e.Failures
			sum.Attempts += e.Attempts
		}
	}
	return sum
}

// Avoids reports whether this balancer keeps new clients away from any of the member's targets because it is
// unhealthy.
func (d *Directory) Avoids(member string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.members[member]
	return m != nil && slices.ContainsFunc(m.targets, func(t *Target) bool { return t.verdict(false).IsAvoided })
}

// minPeerFailures is how many consecutive clients must fail before rebalancing treats a service as failing.
const minPeerFailures = 2

// A Peer describes the load and health of a member that takes part in rebalancing.
type Peer struct {
	// Member is the ID of the cluster member.
	Member string
	// Conns is the number of client connections that the member last reported.
	Conns int
	// IsUnproven is true if none of the member's services is known to work: each has had no client yet, or has failed
	// its latest one. Conns may then include clients that are waiting for a backend that is down.
	IsUnproven bool
	// IsFailing is true if each of the member's services has failed at least two clients in a row. This warns
	// rebalancing before there are enough failures to declare the member unhealthy.
	IsFailing bool
}

// Peers returns the members among which clients can be rebalanced: the active members that serve a balancer URI
// together with this one, and this one itself.
func (d *Directory) Peers() []Peer {
	d.mu.Lock()
	defer d.mu.Unlock()
	var peers []Peer
	index := make(map[string]int)
	for _, p := range d.table.Load().pools {
		for i := range p.groups {
			g := &p.groups[i]
			if g.standing != Active || !slices.ContainsFunc(g.targets, func(t *Target) bool { return t.Local }) {
				continue
			}
			for _, t := range g.targets {
				at, isListed := index[t.Member]
				if !isListed {
					at, index[t.Member] = len(peers), len(peers)
					peers = append(peers, Peer{Member: t.Member, Conns: int(t.load.conns.Load()), IsUnproven: true, IsFailing: true})
				}
				peers[at].IsUnproven = peers[at].IsUnproven && t.isUnproven()
				peers[at].IsFailing = peers[at].IsFailing && t.sessions.estimate.Streak >= minPeerFailures
			}
		}
	}
	return peers
}

// isUnproven reports whether t's service is not known to work: it has had no client yet, or has failed its latest
// client. The result is false if the member sends no health reports, because it would otherwise stay true forever. The
// caller must hold Directory.mu.
func (t *Target) isUnproven() bool {
	e := &t.sessions.estimate
	lacksSuccess := e.Attempts == 0 || e.Streak > 0
	return t.sessions.isReported.Load() && lacksSuccess
}
