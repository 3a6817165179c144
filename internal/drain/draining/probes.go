package draining

import (
	"maps"
	"net/netip"
	"sync"
	"time"
)

const (
	// probeWindow holds two probes of a load balancer that asks every 30 s, the slowest common default.
	probeWindow = 65 * time.Second
	// maxInterval is the longest pause between two probes that counts as polling.
	maxInterval = probeWindow / 2
	// maxPollers bounds the addresses that are tracked, because probes are not authenticated.
	maxPollers = 256
	// checkTime allows for the duration of the last check, and for a load balancer's jitter.
	checkTime = time.Second
)

// Probes remembers when the member was asked whether it is ready, and by whom. Safe for any goroutine.
type Probes struct {
	mu               sync.Mutex
	previous, latest int64                 // Unix nanoseconds, of any poller
	pollers          map[netip.Addr]poller // the zero address stands for those of the previous process
}

// A poller is the source address of readiness probes. Several pollers together would look like one that is faster.
type poller struct {
	latest time.Time
	gaps   [2]time.Duration // before its last two probes; 0 if unknown
}

// interval is the longer gap, so that one extra probe does not shorten it.
func (p poller) interval() time.Duration { return max(p.gaps[0], p.gaps[1]) }

// hasStopped reports whether the poller has missed two probes.
func (p poller) hasStopped() bool { return time.Since(p.latest) > 2*p.interval()+checkTime }

// Record notes a readiness probe. from is the zero address for a local command, which has no polling interval.
func (p *Probes) Record(from netip.Addr) {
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

// track stores the state of a poller, unless the table is full of others that still poll. Held lock: mu.
func (p *Probes) track(from netip.Addr, state poller) {
	if p.pollers == nil {
		p.pollers = make(map[netip.Addr]poller)
	}
	if _, ok := p.pollers[from]; !ok {
		maps.DeleteFunc(p.pollers, func(_ netip.Addr, other poller) bool { return time.Since(other.latest) > probeWindow })
		if len(p.pollers) >= maxPollers {
			return
		}
	}
	p.pollers[from] = state
}

// AreRegular reports whether something polls the member's readiness, and so will notice a drain. A single probe, as from
// a script that waits for the start, does not count.
func (p *Probes) AreRegular() bool {
	previous, _ := p.Snapshot()
	return time.Since(time.Unix(0, previous)) < probeWindow
}

// TimeToNotice returns how long the slowest poller needs to see that many failed checks. It is 0 if nothing polls, or if
// threshold is 0.
func (p *Probes) TimeToNotice(threshold int) time.Duration {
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
	return (time.Duration(threshold)*slowest + checkTime).Round(Interval)
}

// Snapshot returns the state for an upgrade.
func (p *Probes) Snapshot() (previous, latest int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.previous, p.latest
}

// Restore continues from a snapshot. Its two probes count as one poller until the real ones have been seen again.
func (p *Probes) Restore(previous, latest int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.previous, p.latest = previous, latest
	if gap := time.Duration(latest - previous); 0 < gap && gap <= maxInterval {
		p.track(netip.Addr{}, poller{latest: time.Unix(0, latest), gaps: [2]time.Duration{gap}})
	}
}
