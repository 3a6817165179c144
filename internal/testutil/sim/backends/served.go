//go:build linux

package backends

import (
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// recoveredTime is the end of a long run, in which an overload must be over.
const recoveredTime = 15 * time.Second

// checkServed checks that no client of healthy backends gets an error, and that every patient one is served. Without
// pacing, a surge at a short listen queue fails this.
func checkServed(o *scenario.Outcome, p *plan, rs results) {
	if !p.Is("illness", "none", "redirects") {
		return
	}
	for id, r := range rs {
		if rs.isUnserved(o, p, id) {
			o.Failf("unserved", "client %d fails at healthy backends after %v: %v", id, r.wait, r.err)
			return
		}
	}
}

// checkFailover checks that the other backends serve the clients of one that has died (load-balancing.md, "Retries"). The
// clients of an only backend are served if they are held until it is back.
func checkFailover(o *scenario.Outcome, p *plan, rs results) {
	if !p.Is("illness", "restarts") || p.replicas() == 1 && p.Is("hold", "off") {
		return
	}
	o.Count("failover-required")
	for id, r := range rs {
		c := p.clients[id]
		isSentOnce := c.protocol == post || c.protocol == tcp
		cannotMove := isSentOnce || r.isAnsweredByFirst
		if r.beganBeforeIllness && (cannotMove || p.replicas() == 1) {
			continue
		}
		if rs.isUnserved(o, p, id) {
			o.Failf("no-failover", "client %d fails after %v although it could wait or use another backend: %v", id, r.wait, r.err)
			return
		}
	}
}

// isUnserved reports whether a client has failed although neither it nor the operator has asked for that.
func (rs results) isUnserved(o *scenario.Outcome, p *plan, id int) bool {
	switch r := rs[id]; {
	case r.err == nil, r.hasBrokenOff(), r.wasDrainedOut:
		return false
	case !r.hasTimedOut():
		return !r.mayBeCutByDrain
	case !p.clients[id].isPatient():
		return false
	case rs.isStickyOverload(p):
		o.Excuse("sticky-overload")
		return false
	}
	return true
}

// isStickyOverload reports whether hash may have given one backend more of a surge than it can serve in time. That may cost
// a tenth of the clients.
func (rs results) isStickyOverload(p *plan) bool {
	isLimited := p.workers() > 0 || !p.Is("limit", "none")
	if !isLimited || !p.Is("replicas", "hash") || !p.Is("traffic", "surge") {
		return false
	}
	timedOut := 0
	for id, r := range rs {
		if r.hasTimedOut() && p.clients[id].isPatient() {
			timedOut++
		}
	}
	return timedOut <= len(rs)/10
}

// mayStayOverloaded reports whether retries can keep the backends overloaded after the cause has gone.
func (p *plan) mayStayOverloaded() bool {
	hasCause := p.Is("traffic", "surge") || p.Is("traffic", "steady") && p.Is("illness", "freezes")
	return hasCause && p.Is("behavior", "all-retry") && !p.Is("workers", "parallel")
}

// promisesRecovery follows backend-connections.md: "HTTP requests, event streams, TCP connections and logins in the first
// message have no such limit ... Use kz:connect.rate or kz:connect.maximum for them."
func (p *plan) promisesRecovery() bool {
	return p.Is("client", "websocket", "forwarded-websocket") || p.Is("limit", "maximum", "rate")
}

// checkRecovery checks that an overload has ended after its cause. The backends can serve over twice the steady traffic.
func checkRecovery(o *scenario.Outcome, p *plan, rs results) {
	if p.duration == shortRun {
		return
	}
	var late score
	for id, r := range rs {
		if p.clients[id].arrival > p.duration-recoveredTime {
			late.add(r)
		}
	}
	if late.failed > late.clients/4 {
		o.Failf("stays-overloaded", "about a minute after the cause of an overload, %d of %d clients fail", late.failed, late.clients)
	}
}
