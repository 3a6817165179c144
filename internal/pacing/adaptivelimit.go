package pacing

import "time"

const (
	// minLimit is the number of unanswered handshakes that the adaptive limit always allows.
	minLimit = 2
	// The server's latency without load counts as known after minProbes responses at minLimit. If the latency has
	// fallen below half of its peak, maxProbes responses are needed, since the server may still be processing
	// handshakes that other gateways have queued.
	minProbes, maxProbes = 2, 12
	// minProbeWeight is the minimum weight of a new sample in the moving average of the latency without load.
	minProbeWeight = 0.25
	// The server's initial backlog counts as cleared once only 1/flushFactor remains of the handshakes that were
	// pending when the limit was turned on.
	flushFactor = 16
)

// An adaptiveLimit caps the unanswered handshakes at the number that the server completes within a target delay, a
// third of the clients' estimated timeout. By Little's law a handshake then takes about that long, however many
// gateways share the server.
//
// The limit grows exponentially while the latency is below the target, and otherwise falls to minLimit. Handshakes that
// are admitted at that minimum serve as probes: they measure the latency without load from this gateway. If even that
// latency is too long for the clients, the limit is useless. Otherwise the target is raised above that latency, so that
// the limit can grow again.
type adaptiveLimit struct {
	began  time.Time
	target time.Duration
	served decayingCount // the clients served within the last target delay

	backlog, backlogLeft int       // the server's backlog when the limit began, and how much of that remains
	flushedAt            time.Time // when the initial backlog was cleared; zero until then

	probes   int
	unloaded time.Duration // the mean latency of the latest probes
	peak     time.Duration // the highest mean latency since the limit began

	// maxWait is a little longer than the timeout of the clients that give up. A client that has waited for that long
	// bypasses the limit: it has a longer timeout, so the server's work for it will not be wasted.
	maxWait time.Duration
}

func newAdaptiveLimit(now time.Time, e *overloadDetector) adaptiveLimit {
	return adaptiveLimit{
		began: now, target: e.clientTimeout / 3, backlog: e.backlog.size, backlogLeft: e.backlog.size,
		maxWait: e.waitTimesAt(now).longestTimeout(),
	}
}

func (a *adaptiveLimit) size(now time.Time) int {
	return max(1+int(a.served.at(now, a.target)), minLimit)
}

// addAccepted updates the limit with the latency of a handshake that the server has just accepted.
func (a *adaptiveLimit) addAccepted(now time.Time, h *Handshake, e *overloadDetector) {
	elapsed := now.Sub(h.began)
	if a.flushedAt.IsZero() && h.isProbe && a.backlogLeft <= a.backlog/flushFactor {
		a.flushedAt = now
	}
	hasMetBacklog := a.flushedAt.IsZero() || h.began.Before(a.flushedAt)
	showsUnloadedLatency := e.isTimely(elapsed) || !hasMetBacklog
	if h.isProbe && showsUnloadedLatency {
		a.probes++
		a.unloaded = movingAverage(a.unloaded, elapsed, max(1/float64(a.probes), minProbeWeight))
	}
	a.unloaded, a.peak = min(a.unloaded, e.mean), max(a.peak, e.mean)
	a.target = max(e.clientTimeout/3, min(a.unloaded*3/2, e.clientTimeout*3/4))
	if h.isProbe && e.isTimely(elapsed) { // jump to the server's earlier rate, since growing from minLimit is slow
		a.served = decayingCount{max(a.served.at(now, a.target), e.takePeakRate()*a.target.Seconds()), now}
	}
}

// isUseless reports whether the server is too slow for its clients even at minLimit.
func (a *adaptiveLimit) isUseless(e *overloadDetector) bool {
	hasStayedSlow := a.probes >= minProbes && a.unloaded >= a.peak/2
	isKnown := hasStayedSlow || a.probes >= maxProbes
	return isKnown && !e.isTimely(a.unloaded)
}
