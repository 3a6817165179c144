//go:build linux

package fleets

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// Some illnesses lead to no verdict (reference/balancer.md). The member may then have its share of the clients, but no more.

const (
	monitorName     = "monitor"
	monitorInterval = time.Second

	unnoticedFactor     = 1.15 // times the setbacks in the control
	unnoticedDeviations = 2.5  // standard deviations, on top of that
	learningWaves       = 4    // of losses, after which a member counts as leaky
	siteVictims         = 13   // release nobody from affinity to a site: it takes ten hashes of addresses, and some collide
)

func (p *plan) isUnnoticed() bool {
	return p.Is("illness", "drops-soon", "drops-late", "monitored") || p.Is("illness", "firewall") && p.Is("client", "download")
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

// startMonitor checks the last member at its own URL until the end. The control has no such URL, and no use for the result.
func (f *fleet) startMonitor() {
	if !f.isCluster || !f.Is("illness", "monitored") {
		return
	}
	f.w.Host(monitorName).Start(monitorName, func() {
		for ; f.now() < f.end; time.Sleep(monitorInterval) {
			f.monitor(f.members[f.size-1])
		}
	})
}

func (f *fleet) monitor(m *member) {
	conn, _, _, err := ws.Dialer{Timeout: plainTimeout}.Dial(context.Background(), f.url(m.domain()))
	if err != nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(plainTimeout))
	if wsutil.WriteClientText(conn, []byte(monitorName)) == nil {
		_, _ = wsutil.ReadServerText(conn)
		_ = wsutil.WriteClientMessage(conn, ws.OpClose, ws.NewCloseFrameBody(ws.StatusNormalClosure, ""))
	}
}

// checkUnnoticed requires that clients have no more setbacks than in the control, once the cluster has had time to adapt.
func (c *comparison) checkUnnoticed() {
	if c.Is("client", "download") {
		c.checkUnreached()
		return
	}
	if c.isBeyondTheRule() {
		return
	}
	got, want := setbacks(c.subject.clients), setbacks(c.control.clients)
	factor := unnoticedFactor
	if c.Is("illness", "monitored") && c.drawsEachAttempt() {
		factor *= float64(c.size) / float64(c.size-1) // a retry can meet the ill member again; in the control it takes the next address
	}
	allowed := slack + int(factor*float64(want)+unnoticedDeviations*math.Sqrt(float64(got+want)))
	allowed = max(allowed, learningVictims) // fewer are no evidence
	if !c.Is("rebalance", "off") {
		allowed += learningWaves * residentsPerMember // it refills the member when the rule ends (reference/balancer.md)
	}
	c.report("attracted", got > allowed, "clients fail or are dropped %d times in the last %v, and %d times in the control (limit %d)", got, unnoticedTime, want, allowed)
}

// isBeyondTheRule reports whether an exception in "Members that lose clients" of reference/balancer.md applies.
func (c *comparison) isBeyondTheRule() bool {
	hasAffinity := !c.Is("affinity", "none")
	if c.Is("visits", "rejected") { // bad clients hide the victims' addresses, and with a monitor's successes their rate too
		return hasAffinity || c.Is("illness", "monitored") && c.Is("policy", "least-connections")
	}
	victims := count(c.subject.clients, func(v *client) bool { return v.setbacks > 0 })
	return hasAffinity && c.Is("service", "http.proxy") && victims < siteVictims
}

// drawsEachAttempt reports whether the balancer, and not DNS, chooses the member for an attempt.
func (p *plan) drawsEachAttempt() bool {
	isRedirected := !p.Is("client", "ordinary", "browser") && !p.Is("mode", "relay")
	return isRedirected || p.Is("policy", "round-robin", "weighted") || p.Is("affinity", "cookie-ip")
}

// checkUnreached requires that a member that requests cannot reach gets no more than its turn of the redirects.
func (c *comparison) checkUnreached() {
	lucky := only(c.late, func(v *client) bool { return v.arrival > c.end-unnoticedTime && c.twin(v).isPrompt() })
	share := 1 / float64(c.size)
	share += unnoticedDeviations * math.Sqrt(share*(1-share)/float64(max(len(lucky), 1)))
	c.limit("attracted", fmt.Sprintf("visitors of the last %v that reach a healthy member fail their first attempt", unnoticedTime), share, lucky,
		func(v *client) bool { return !v.isInAtFirstAttempt() })
}

func setbacks(clients []*client) (n int) {
	for _, c := range clients {
		if !c.isRejected {
			n += c.setbacks
		}
	}
	return n
}
