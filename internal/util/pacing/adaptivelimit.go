package pacing

import "time"

const (
	// minLimit is the number of unanswered handshakes that the adaptive limit always allows.
	minLimit = 2
	// The latency at minLimit is known after minProbes responses. If it has fallen, it takes maxProbes, since other
	// gateways may have a backlog left.
	minProbes, maxProbes = 2, 12
)

// An adaptiveLimit allows as many unanswered handshakes as clients are served within a target delay, which is a third of
// their patience. By Little's law a handshake then takes about that long, however many gateways share the server.
//
// The limit grows exponentially while the latency is below the target, and otherwise falls to minLimit. The handshakes
// that pass there are probes: they show the latency without any load of ours. If clients would not wait even for that,
// the limit is useless. Otherwise the target moves above it, so that the limit can grow again.
type adaptiveLimit struct {
	began  time.Time
	target time.Duration
	served fadingCount // within target

	backlog, earlier int       // the backlog at the beginning, and what is left of it
	flushedAt        time.Time // when little was left; zero until then

	probes   int
	unloaded time.Duration // the mean latency of the latest probes
	peak     time.Duration // of the mean latency of all handshakes

	// maxWait is longer than those wait who give up. A client that has been held back for that long is exempt: its
	// login will not be wasted, and it might fail if it had to wait for the limit to prove useless.
	maxWait time.Duration
}

func newAdaptiveLimit(now time.Time, e *evidence) adaptiveLimit {
	return adaptiveLimit{
		began: now, target: e.patience / 3, backlog: e.backlog.size, earlier: e.backlog.size,
		maxWait: e.outcomesAt(now).longestPatience(),
	}
}

func (a *adaptiveLimit) size(now time.Time) int {
	return max(1+int(a.served.at(now, a.target)), minLimit)
}

// addAccepted looks at a handshake that has just been accepted.
func (a *adaptiveLimit) addAccepted(now time.Time, h *Handshake, e *evidence) {
	took := now.Sub(h.began)
	if a.flushedAt.IsZero() && h.isProbe && a.earlier <= a.backlog/16 {
		a.flushedAt = now
	}
	hasMetBacklog := a.flushedAt.IsZero() || h.began.Before(a.flushedAt)
	if h.isProbe && (e.isTimely(took) || !hasMetBacklog) {
		a.probes++
		a.unloaded = blend(a.unloaded, took, max(1/float64(a.probes), 0.25))
	}
	a.unloaded, a.peak = min(a.unloaded, e.mean), max(a.peak, e.mean)
	a.target = max(e.patience/3, min(a.unloaded*3/2, e.patience*3/4))
	if h.isProbe && e.isTimely(took) { // growing from minLimit would take the time of many logins
		a.served = fadingCount{max(a.served.at(now, a.target), e.takePeakRate()*a.target.Seconds()), now}
	}
}

func (a *adaptiveLimit) isUseless(e *evidence) bool {
	isKnown := a.probes >= maxProbes || a.probes >= minProbes && a.unloaded >= a.peak/2
	return isKnown && !e.isTimely(a.unloaded)
}
