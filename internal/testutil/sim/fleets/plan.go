//go:build linux

package fleets

import (
	"strconv"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// The schedule, counted from the moment at which the first members have started.
const (
	onset = 5 * time.Second

	passingIllness = 10 * time.Second
	longIllness    = 70 * time.Second // the wait for a trial has reached its maximum by then
)

const (
	residentsPerMember = 10
	regularsPerMember  = 4
	patience           = 20 * time.Second // of a client that has not got in, unless it is a resident
)

// A plan is all that the control and the subject have in common.
type plan struct {
	scenario.Scenario
	size      int
	residents int
	meanGap   time.Duration // between two visitors, unless they come in bursts

	// The final period lasts at least this long, and until this many visitors have come.
	finalPeriod   time.Duration
	finalVisitors int
}

func newPlan(s scenario.Scenario) *plan {
	p := &plan{Scenario: s, size: number(s, "members"), meanGap: sparseGap, finalPeriod: 10 * time.Second, finalVisitors: 20}
	p.residents = residentsPerMember * p.size
	if p.isMissed() {
		p.finalPeriod = loadWindow
	}
	switch {
	case s.Is("traffic", "steady") && p.isMissed():
		p.meanGap = 2 * steadyGap // to save real time
	case s.Is("traffic", "steady"):
		p.meanGap = steadyGap
	}
	return p
}

// illSince returns the time from which the members run, and are as ill as they will get.
func (p *plan) illSince() time.Duration {
	switch p.Get("who") {
	case "restarted":
		return onset + restartDelay + downtime
	case "newcomer":
		return onset + downtime
	}
	return onset
}

// lastChange returns the time by which all members are as ill or as healthy as they will stay.
func (p *plan) lastChange() time.Duration {
	switch {
	case p.Is("course", "passing"):
		return onset + passingIllness
	case p.Is("course", "long"):
		return onset + longIllness
	}
	return p.illSince()
}

// isAffected reports whether the scenario's illness, or its start or restart, concerns the member with index i.
func (p *plan) isAffected(i int) bool { return i == p.size-1 || p.Is("who", "all") }

// isIll reports whether the member with index i falls ill at the onset.
func (p *plan) isIll(i int) bool { return p.isAffected(i) && !p.Is("illness", "none") }

// hasNoFailures reports whether nothing in the scenario fails a client.
func (p *plan) hasNoFailures() bool {
	return p.Is("illness", "none") && p.Is("incident", "none") && !p.Is("visits", "rejected") && !p.Is("who", "restarted")
}

func (p *plan) hasIllBackend() bool {
	return p.Is("illness", "backend-fails", "backend-refuses", "backend-silent")
}

// isFatal reports whether the other members take the ill one for dead.
func (p *plan) isFatal() bool { return p.Is("illness", "crash", "freeze", "unplugged") }

// shutsClientsOut reports whether a client fails that DNS leads to the ill member, whatever the cluster does.
func (p *plan) shutsClientsOut() bool {
	return p.isFatal() || p.Is("illness", "firewall", "closed-port", "expired")
}

// showsInClients reports whether the cluster can learn of the illness only from clients that fail.
func (p *plan) showsInClients() bool {
	missesRedirects := p.isRedirected() && p.Is("illness", "firewall", "closed-port", "expired", "wrong-dns")
	return p.hasIllBackend() || missesRedirects && !p.isMissed()
}

// isMissed reports whether the rule misses the illness (reference/balancer.md).
func (p *plan) isMissed() bool {
	return p.Is("illness", "drops-soon", "drops-late", "monitored") || p.Is("illness", "firewall") && p.isPlainHTTP()
}

// dropsAfter returns how long the backend of an ill member keeps a WebSocket, or 0 if the illness has no such time.
func (p *plan) dropsAfter() time.Duration {
	switch p.Get("illness") {
	case "drops-soon":
		return 6 * time.Second
	case "drops-late":
		return 15 * time.Second
	}
	return 0
}

func (p *plan) isPlainHTTP() bool { return p.Is("client", "download", "shopper") }

func (p *plan) isRedirected() bool {
	return !p.Is("client", "ordinary", "browser") && !p.Is("mode", "relay")
}

// hasOnePlace reports whether all clients have one address, which places them.
func (p *plan) hasOnePlace() bool {
	return p.Is("affinity", "cookie-ip") && p.Is("addresses", "shared")
}

// spreadsVisitors reports whether each member has its turn of the visitors.
func (p *plan) spreadsVisitors() bool {
	staysAtEntry := p.Is("policy", "local") || !p.isRedirected() && !p.Is("policy", "round-robin", "weighted")
	return !p.hasOnePlace() && (p.Is("entry", "all") || !staysAtEntry)
}

func (p *plan) keepsCookies() bool { return !p.Is("client", "ordinary", "follower", "download") }

// hasCookieAffinity reports whether clients send cookies that the balancer honors (reference/balancer.md).
func (p *plan) hasCookieAffinity() bool {
	needsCostlyRelay := p.Is("affinity", "auto") && !p.isRedirected() && p.Is("backend", "shared")
	return p.keepsCookies() && !p.Is("affinity", "none") && !needsCostlyRelay
}

// number returns the value of a dimension whose values are numbers.
func number(s scenario.Scenario, dimension string) int {
	n, err := strconv.Atoi(s.Get(dimension))
	if err != nil {
		panic(err)
	}
	return n
}
