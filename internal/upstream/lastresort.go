package upstream

import "time"

// retestTime is the least time between two retests of a pool, and how long sticky clients allow for their probes.
const retestTime = time.Second

// onLastResort records that a client has connected to e although e is down.
//
// Without active checks, that marks e up. With them only a probe may, or e would count as the only healthy endpoint
// and get every client. If the whole pool is down, the others may well be back too, so all are retested.
func (p *Pool) onLastResort(e *Endpoint) {
	now, until := time.Now(), p.retestUntil.Load()
	if now.UnixNano() >= until && !p.Healthy() && p.retestUntil.CompareAndSwap(until, now.Add(retestTime).UnixNano()) {
		p.health.retest(now)
	}
	if !p.o.ActiveChecks {
		p.health.markUp(e)
	}
}

// isRetesting reports whether the endpoints that are down have just been probed again. Sticky clients try their own
// endpoint meanwhile, or all would move to the one that responds first.
func (p *Pool) isRetesting() bool { return time.Now().UnixNano() < p.retestUntil.Load() }

// retest cuts the backoff short for all endpoints that have failed a probe. The others that are down are due soon.
func (h *healthChecker) retest(now time.Time) {
	endpoints := h.pool().Endpoints()
	h.mu.Lock()
	for _, e := range endpoints {
		if e.down.Load() && e.probe.confirmed {
			e.probe.next = now
		}
	}
	h.mu.Unlock()
	h.wake()
}

// waitsForLastResort reports whether l waits for an endpoint that is down and full. One that fails an active check may
// be full of clients that it serves. Any other is full of connection attempts that hang. The client must accept
// endpoints that are down, and does not wait once an attempt of its own has failed.
func (l *Lease) waitsForLastResort() bool {
	return l.pool.o.ActiveChecks && !l.healthyOnly && l.Err() == nil
}
