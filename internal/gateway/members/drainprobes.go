package members

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

const (
	// readinessWindow is how long a readiness probe is remembered. It covers two probes at 30 s, the longest common
	// interval of load balancers.
	readinessWindow = 65 * time.Second
	// maxInterval is the longest pause between two probes that counts as polling.
	maxInterval = readinessWindow / 2
	// maxPollers bounds the addresses that are tracked, because probes are not authenticated.
	maxPollers = 256
	// checkTime is a margin that is added to polling intervals, for the duration of a health check and for jitter.
	checkTime = time.Second
)

// ReadinessProbes records the readiness probes that the gateway receives, to estimate how long load balancers need to
// notice a drain. It is safe for concurrent use.
type ReadinessProbes struct {
	mu               sync.Mutex
	previous, latest int64                 // The times of the last two probes from any source, in Unix nanoseconds.
	pollers          map[netip.Addr]poller // The zero address holds the probes from before a binary upgrade.
}

// A poller holds the timing of the readiness probes from one IP address. Addresses are tracked separately, or several
// load balancers would look like one that polls more often.
type poller struct {
	latest time.Time
	gaps   [2]time.Duration // The last two intervals between its probes, or 0 if unknown.
}

// interval estimates the polling interval. It takes the longer of the last two, so that one extra probe does not
// shorten it.
func (p poller) interval() time.Duration { return max(p.gaps[0], p.gaps[1]) }

// hasStopped reports whether the poller has missed two probes.
func (p poller) hasStopped() bool { return time.Since(p.latest) > 2*p.interval()+checkTime }

// Record notes a readiness probe. from is the zero address for a local command, which has no polling interval.
func (p *ReadinessProbes) Record(from netip.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.previous, p.latest = p.latest, now.UnixNano()
	if !from.IsValid() {
		return
	}
	next := poller{latest: now}
	if last, ok := p.pollers[from]; ok && now.Sub(last.latest) <= maxInterval {
		next.gaps = [2]time.Duration{now.Sub(last.latest), last.gaps[0]}
	}
	p.track(from, next)
}

// track stores the probe timing of the address from. A new address is ignored if maxPollers others are still active.
// The caller must hold p.mu.
func (p *ReadinessProbes) track(from netip.Addr, state poller) {
	if p.pollers == nil {
		p.pollers = make(map[netip.Addr]poller)
	}
	if _, ok := p.pollers[from]; !ok {
		maps.DeleteFunc(p.pollers, func(_ netip.Addr, other poller) bool { return time.Since(other.latest) > readinessWindow })
		if len(p.pollers) >= maxPollers {
			return
		}
	}
	p.pollers[from] = state
}

// IsPolled reports whether something polls the member's readiness, and so will notice a drain. A single probe, as from
// a script that waits for the start, does not count.
func (p *ReadinessProbes) IsPolled() bool {
	previous, _ := p.Snapshot()
	return time.Since(time.Unix(0, previous)) < readinessWindow
}

// TimeToNotice returns how long the slowest load balancer needs to mark this gateway as down, if that takes threshold
// failed readiness probes. It is 0 if nothing polls, or if threshold is 0.
func (p *ReadinessProbes) TimeToNotice(threshold int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	var slowest time.Duration
	for _, each := range p.pollers {
		if !each.hasStopped() {
			slowest = max(slowest, each.interval())
		}
	}
	if slowest == 0 || threshold == 0 {
		return 0
	}
	return (time.Duration(threshold)*slowest + checkTime).Round(DrainInterval)
}

// Snapshot returns the times of the last two readiness probes, in Unix nanoseconds, to be saved across a binary
// upgrade.
func (p *ReadinessProbes) Snapshot() (previous, latest int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.previous, p.latest
}

// Restore sets the times of the last two probes after a binary upgrade, as [ReadinessProbes.Snapshot] returned them.
// Their difference serves as the polling interval until new probes have been measured.
func (p *ReadinessProbes) Restore(previous, latest int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.previous, p.latest = previous, latest
	if gap := time.Duration(latest - previous); 0 < gap && gap <= maxInterval {
		p.track(netip.Addr{}, poller{latest: time.Unix(0, latest), gaps: [2]time.Duration{gap}})
	}
}
