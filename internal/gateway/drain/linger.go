package drain

import (
	"time"
)

// The linger is the time from the start of a drain or shutdown until new sessions are refused.

// minLinger returns the minimum time for which a drain keeps accepting new sessions. Unless it is configured, that is
// the time that other members need to learn of the drain.
func (d *Drainer) minLinger() time.Duration {
	g := d.target.Running()
	if g.Members.Alone() {
		return g.Config.Gateway.DrainLingerAlone
	}
	return g.Config.Gateway.DrainLinger
}

// observedLinger returns how long load balancers need to notice a shutdown, judging by how often they poll /ready. It
// is 0 if kz:drain.failure.threshold is not set, or if there is no other member to which they could send clients.
func (d *Drainer) observedLinger() time.Duration {
	g := d.target.Running()
	if g.Members.Alone() {
		return 0
	}
	return g.Members.Own.Probes.TimeToNotice(g.Config.Gateway.DrainThreshold)
}

// Linger returns how long a manual drain keeps accepting new sessions, so that load balancers can notice it first.
// deadline is the drain's time limit, or 0 for none.
func (d *Drainer) Linger(deadline time.Duration) time.Duration {
	g := d.target.Running()
	var polled time.Duration
	if !g.Members.Alone() && g.Members.Own.Probes.IsPolled() {
		polled = max(g.Config.Gateway.DrainLingerPolled, d.timeToNoticeDrain())
	}
	if deadline > 0 { // Linger for at most half of the time, so that clients have the other half to move.
		polled = min(polled, deadline/2)
	}
	return max(d.minLinger(), polled)
}

// ShutdownLinger splits the time of a shutdown: linger is how long new sessions are still accepted, and timeout is how
// long clients then have to leave. drained is how long a manual drain has already run. Any time added to linger for a
// load balancer to notice is subtracted from timeout, so that the shutdown fits the supervisor's stop timeout however
// slowly /ready is polled.
func (d *Drainer) ShutdownLinger(drained time.Duration) (linger, timeout time.Duration) {
	timeout = d.target.Running().Config.Gateway.DrainTimeout
	if timeout <= 0 {
		return 0, timeout
	}
	linger = d.minLinger()
	if d.LetsCallsFinish() {
		linger = max(linger-drained, 0)
	}
	extra := max(min(d.observedLinger(), timeout*2/3)-drained-linger, 0)
	return linger + extra, timeout - extra
}

// usualThreshold is the number of failed health checks after which HAProxy and the kubelet mark a server as down by
// default.
const usualThreshold = 3

// timeToNoticeDrain returns how long load balancers need to notice an operator's drain. In the mode "finish" it assumes
// usualThreshold if kz:drain.failure.threshold is not set, since sessions are not harmed by waiting.
func (d *Drainer) timeToNoticeDrain() time.Duration {
	g := d.target.Running()
	threshold := g.Config.Gateway.DrainThreshold
	if threshold == 0 && g.Config.Gateway.DrainLingerPolled > 0 { // DrainLingerPolled is 0 if the operator has set a fixed linger.
		threshold = usualThreshold
	}
	return g.Members.Own.Probes.TimeToNotice(threshold)
}

// warnOfShortLinger logs a warning if the member will refuse sessions before its load balancer has noticed the drain.
func (d *Drainer) warnOfShortLinger(linger time.Duration) {
	if needed := d.timeToNoticeDrain(); needed > linger+time.Second {
		d.o.Log.Warn("drain may outrun the load balancer", "linger", linger.String(), "needed", needed.String(),
			"remedy", "use a deadline of twice the needed time, or set KZFAST_DRAIN_LINGER")
	}
}
