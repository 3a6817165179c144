package upstream

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A Health is the condition of a backend as operators see it. It lags behind the state of the endpoints on purpose: one
// failure takes an endpoint out of rotation, but raises no alarm until a probe or another client has confirmed it.
// Active health checks have no such lag: a backend is down exactly while it fails them.
type Health struct {
	Condition outage.Condition // "" if all is well
	Since     time.Time
	Reason    string
	Clients   ClientOutcome // what happens to clients while the backend is down
}

// A ClientOutcome says what happens to clients that are sent to a backend that is down.
type ClientOutcome uint8

// The values of ClientOutcome. Accepted and Served mean that the backend still takes clients, and counts as down only
// because it fails its active health check.
const (
	Rejected ClientOutcome = iota // clients cannot connect, or their connections break
	Accepted                      // clients can connect, but most get errors, or there have been none lately
	Served                        // clients are served normally
)

// A history holds the recent successes and failures of a backend or an endpoint, and the [Health] derived from them.
type history struct {
	mu              sync.Mutex           // guards the fields below
	window          outage.HealthHistory // the last minute's samples of the counters, from which the condition is derived
	lastUsed        time.Time            // when a client or a probe was last seen; zero before the first evaluation
	lastProbed      time.Time            // when probes last changed
	probes          [2]uint64            // the probe counts at the latest evaluation
	suppressedUntil time.Time
	resolved        bool // the backend's host name has resolved at least once
	unresolvedSince time.Time
	health          Health

	// These fields track changes in a backend's DNS addresses, and are unused for an endpoint. See trackAddresses.
	listed             []*Endpoint
	lastAddressRemoval time.Time
	superseded         bool
}

// idleInterval is how long a backend may go without a client before it is probed; see probesWhenIdle. It is short
// enough that the failure of an idle backend raises an alarm within 15 s.
const idleInterval = 10 * time.Second

// Health returns whether the backend is down, flapping, failing or slow, and why, as of the latest [Backend.Evaluate].
func (b *BackendState) Health() Health { return b.history.current() }

// Health returns the condition of this address alone, as of the latest [Backend.Evaluate].
func (e *Endpoint) Health() Health { return e.history.current() }

func (h *history) current() Health {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.health
}

// Unchecked reports whether nothing shows that the backend works now; see [Endpoint.Unchecked].
func (b *Backend) Unchecked() bool {
	if b.pool == nil || b.Summary().Connections > 0 {
		return false
	}
	return !slices.ContainsFunc(b.endpoints(), func(e *Endpoint) bool { return e.Up() && !e.Unchecked() })
}

// Unchecked reports whether nothing shows that the endpoint works now: it has no active health check and no open
// connection, and neither a client nor a probe has reached it in the last minute.
func (e *Endpoint) Unchecked() bool {
	if e.Backend.pool.o.ActiveChecks || e.stats.Summary().Connections > 0 {
		return false
	}
	return !e.hasWorked() || e.history.isIdle()
}

func (h *history) isIdle() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return !h.lastUsed.IsZero() && min(time.Since(h.lastUsed), time.Since(h.lastProbed)) > trafficWindow
}

// SuppressAlarmUntil suppresses the backend's alarm until the given time, by ignoring its failures. It is for failures
// whose cause lies elsewhere, such as a missing reverse tunnel that has its own alarm.
func (b *Backend) SuppressAlarmUntil(until time.Time) {
	b.history.mu.Lock()
	defer b.history.mu.Unlock()
	b.history.suppressedUntil = until
}

// Evaluate updates the [Health] of the backend and of its addresses from their statistics, and requests a probe where
// those are inconclusive. Call it about once a second.
func (b *Backend) Evaluate(now time.Time) {
	var s backendEndpoints
	if b.pool != nil {
		s = b.pool.current().of(b)
	}
	current, replicas := s.endpoints, SetOf(b.Replicas())
	hasAddress := len(current) > 0 || len(b.Addrs()) > 0
	for _, e := range s.dead {
		e.history.confirmFailure(now)
	}
	for _, e := range append(slices.Clip(current), s.retired...) {
		e.sample(now)
		if why := e.history.evaluate(now, b, hasAddress, e.stats, e.failure.Load()); why != noRequest && replicas.Has(e) {
			b.pool.health.request(why, e)
		}
	}
	b.history.trackAddresses(now, current, len(s.retired) > 0)
	if why := b.history.evaluate(now, b, hasAddress, b.Stats, b.failedCheck()); why != noRequest {
		b.pool.health.request(why, current...)
	}
}

// IsSettled reports whether [Backend.Evaluate] has nothing more to do until [outage.Stats.TakeUsed] reports an event, or
// the backend's addresses change. That is so if it is healthy, has had no client for a minute, and needs no idle probes.
func (b *Backend) IsSettled(now time.Time) bool {
	p := b.pool
	if p == nil || p.health.probesWhenIdle() || p.Waiting() > 0 || len(b.currentDrains()) > 0 || !b.history.isSettled(now) {
		return false
	}
	s := p.current().of(b)
	isBusy := func(e *Endpoint) bool { return e.Leases() > 0 || !e.history.isSettled(now) || e.hasSamples() }
	return len(s.retired)+len(s.omitted)+len(s.dead) == 0 && !slices.ContainsFunc(s.endpoints, isBusy)
}

func (h *history) isSettled(now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.health.Condition == "" && h.window.IsEmpty() && now.Sub(h.lastAddressRemoval) > trafficWindow
}

// confirmFailure records a failed probe without sending one. That keeps the alarm raised for a dead address, which is
// not probed until DNS lists it again.
func (h *history) confirmFailure(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.window.AddProbe(now, false)
}

// trackAddresses sets h.superseded if an address of the backend has recently left the DNS and all current ones are
// healthy. The backend's recent failures are then attributed to the former address.
func (h *history) trackAddresses(now time.Time, current []*Endpoint, hasRetired bool) {
	allHealthy := len(current) > 0 && !slices.ContainsFunc(current, func(e *Endpoint) bool { return e.Health().Condition != "" })
	h.mu.Lock()
	defer h.mu.Unlock()
	hasLostAddress := !slices.Equal(h.listed, current) && !SetOf(current).hasAll(h.listed)
	if hasRetired || hasLostAddress {
		h.lastAddressRemoval = now
	}
	h.listed, h.superseded = current, allHealthy && now.Sub(h.lastAddressRemoval) <= trafficWindow
}

// evaluate updates the history of b or of one of its addresses. It returns the kind of probe that is needed to confirm
// the result, if any.
func (h *history) evaluate(now time.Time, b *Backend, hasAddress bool, counts *Stats, failure *checkFailure) probeRequest {
	h.mu.Lock()
	defer h.mu.Unlock()
	stats, totals := counts.Summary(), counts.Totals(b.HTTP)
	if failure != nil && !now.After(failure.since) { // the check failed after the caller read the clock
		now = failure.since.Add(1)
	}
	if now.Before(h.suppressedUntil) {
		h.window, h.health, h.lastUsed = outage.HealthHistory{}, Health{}, cmp.Or(h.lastUsed, now)
		h.window.Update(now, totals)
		return noRequest
	}
	isFirst, used := h.lastUsed.IsZero(), h.window.Update(now, totals)
	if isFirst && !stats.Up && failure == nil { // this is the first evaluation, so the failure was restored from before a binary upgrade
		h.window.Add(outage.Sample{At: now, Failed: 1})
	}
	if isFirst || used {
		h.lastUsed = now
	}
	if totals.Probes != h.probes {
		h.probes, h.lastProbed = totals.Probes, now
	}
	h.resolved = h.resolved || hasAddress
	h.health = h.summarize(now, stats.Error, b.HTTP)
	if failure != nil {
		h.health = h.healthFromCheck(failure, b.HTTP)
	}
	if !b.canVerify() {
		return noRequest
	}
	checker, reproducible := &b.pool.health, stats.Reproducible // reproducible means that a probe would fail with the last error too
	isOwnLimit := stats.Error == outage.ErrNoneFree.Error()
	switch {
	case h.window.IsFailing() && reproducible, // confirm the failure, since the next client may be hours away
		stats.ErrorAt.After(h.lastUsed) && !isOwnLimit, // the backend has closed connections, and no client has tried it since
		checker.probesWhenIdle() && now.Sub(h.lastUsed) >= idleInterval:
		return checkHealth
	case b.HTTP && h.window.IsSlow(): // a probe can tell a slow server from long polls
		return checkLatency
	}
	return noRequest
}

func (h *history) summarize(now time.Time, lastError string, isHTTP bool) Health {
	if !h.resolved {
		h.unresolvedSince = cmp.Or(h.unresolvedSince, now)
		return Health{Condition: outage.Down, Since: h.unresolvedSince, Reason: outage.ErrUnknownName.Error()}
	}
	condition, since := h.window.Evaluate(now, isHTTP)
	if h.superseded && condition != outage.Down { // the failures belong to a former address; Down clears itself at the first success
		condition, since = "", time.Time{}
	}
	health := Health{Condition: condition, Since: since, Reason: lastError}
	switch condition {
	case outage.Faulty:
		health.Reason = "most requests get a status of 500 or above"
	case outage.Slow:
		health.Reason = "most clients wait longer than " + outage.LateTime.String() + " for it"
	}
	return health
}

// healthFromCheck returns the health of a backend that fails its active health check. Such a backend counts as down,
// even if it still serves clients.
func (h *history) healthFromCheck(f *checkFailure, isHTTP bool) Health {
	health := Health{Condition: outage.Down, Since: f.since, Reason: outage.Reason(f.err)}
	switch last := h.window.Latest(f.since); {
	case !f.hasConnected(), last.Failed > last.Worked:
	case isHTTP && last.Timed-last.Abandoned > 2*last.Errors, !isHTTP && last.Worked > 0:
		health.Clients = Served
	default:
		health.Clients = Accepted
	}
	return health
}

// recordProbe adds the result of a probe of e to the statistics and the history.
func (b *Backend) recordProbe(e *Endpoint, err error, why probeRequest, elapsed time.Duration) {
	if elapsed >= outage.LateTime {
		b.history.noteSlowProbe()
		e.history.noteSlowProbe()
	}
	if why == checkLatency && !b.pool.o.ActiveChecks {
		return
	}
	record := func(stats *Stats) {
		stats.Probed(err)
		// A routine probe does not end an outage that only clients can see, such as a rejected handshake.
		if err != nil {
			return
		}
		isVisibleToProbes := e.isDown() && stats.Summary().Reproducible
		if why == checkHealth || e.failure.Load() != nil || isVisibleToProbes {
			stats.RecordSuccess()
		}
	}
	record(e.stats)
	// A backend works if any of its listed addresses does: a server on localhost may listen on [::1] alone.
	r := b.pool.current()
	listedWorks := err == nil && r.listedAt(b, e.Addr) != nil
	lastHasFailed := err != nil && !e.hasOther(r.of(b).endpoints, (*Endpoint).InRotation)
	if listedWorks || lastHasFailed {
		record(b.Stats)
	}
}

func (h *history) noteSlowProbe() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.window.AddSlowProbe(time.Now())
}

// A cause is the kind of the latest failure in a [streak], for operators.
type cause uint32

const (
	serverError cause = iota
	earlyClose
	crashLoop
)

// explanations tell operators why clients avoid an endpoint.
var explanations = [...]string{
	serverError: "its latest clients got a status of 500 or above",
	earlyClose:  "it has closed its latest WebSockets with an error just after accepting them",
	crashLoop:   "it keeps going down within a minute of its return",
}

// Avoidance returns why new clients avoid e although it is in rotation, or "" if they do not.
func (e *Endpoint) Avoidance() string {
	p := e.Backend.pool
	for _, s := range []*streak{&e.connections, &e.requests} {
		if s.isAvoided(p) && s.hasRelief(e, s.yieldsToStandby()) && !p.RoutesByHashOnly() {
			return explanations[s.cause.load()]
		}
	}
	return ""
}
