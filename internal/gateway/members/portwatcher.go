package members

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// probePeriod is the minimum interval between probes of a member that is being sent clients, or whose last probe
	// failed. Every member probes every other, so in a large cluster the interval grows to probePeriodPerMember per
	// member. A member that refuses connections is still probed every probePeriod. One that times out is not, because
	// it may be busy, and more probes would add to its load.
	probePeriod          = 150 * time.Millisecond
	probePeriodPerMember = 50 * time.Millisecond
	// checksPerPeriod is how many times per period the watcher checks for probes that are due.
	checksPerPeriod = 3
	// idleCheckPeriod is the interval between those checks while no member needs probing.
	idleCheckPeriod = 250 * time.Millisecond
	// probeTimeout is how long a probe waits for a connection, and then for a response.
	probeTimeout = 500 * time.Millisecond
	// probeWindow is how long a member is probed after a client was last sent to it. For the same time, a client that
	// comes back to the balancer counts as evidence against that member.
	probeWindow = 5 * time.Second
	// probeFailureThreshold is the number of consecutive failed probes after which a port or a member is considered
	// down.
	probeFailureThreshold = 3
	// faultRecheckPeriod is the minimum interval between probes that only check whether a known fault has ended.
	faultRecheckPeriod = 2 * time.Second
	// probeStateTTL is how long the probe state of a departed member is retained, in case the member returns.
	probeStateTTL = 10 * time.Minute
)

// prober probes the client ports of the other members.
type prober struct {
	log     *slog.Logger
	tasks   *tasks.Group
	panics  *panics.Catcher
	dial    *backends.Dialer
	table   *balance.Directory
	tickets tls.ClientSessionCache // lets repeated probes of a TLS port resume the TLS session
	wakeup  chan struct{}          // requests an early check for due probes; see wake

	identify func(tag string) string // see [State.memberWithTag]

	transport cluster.Transport // see [Options]
}

func newProber(d *backends.Dialer, table *balance.Directory, p *panics.Catcher) *prober {
	return &prober{
		log: d.Log, tasks: d.Tasks, panics: p, dial: d, table: table, tickets: tls.NewLRUClientSessionCache(0), wakeup: make(chan struct{}, 1),
		identify: func(string) string { return "" },
	}
}

// A portWatcher runs the health checks of the other members' client ports. A member that used to accept connections and
// stops doing so gets no more clients, although it remains in the cluster. A member that never accepted a probe only
// gets no relayed clients, because redirected clients may reach it by another network path. A portWatcher belongs to
// one goroutine.
type portWatcher struct {
	*prober
	members map[string]*memberProbeState
	results chan memberProbeResult
	probes  sync.WaitGroup

	present   int       // the number of members that accept clients
	picks     uint32    // see [balance.Directory.Picks]
	busyUntil time.Time // probeWindow after this balancer last picked a target
}

// A memberProbeResult is the result of probing all client ports of one member.
type memberProbeResult struct {
	member  string
	any     bool  // at least one port responded
	err     error // the error of a port that did not respond
	results []probeResult
}

// A memberProbeState holds the probe state of one member's client ports.
type memberProbeState struct {
	balance.Contact           // the member's latest entry in the balancer table
	seen            time.Time // when the member was last found in the table

	ports     portStates
	open      map[balance.Door]bool // the ports that have ever responded
	probedAt  time.Time
	until     time.Time // probeWindow after a client was last sent to the member
	reached   bool      // a probe has succeeded at some time
	failures  int       // consecutive failed probes since the last success
	refused   bool      // the last probe failed at once, rather than by timeout
	present   bool      // the member is still in the balancer table
	isProbing bool      // a probe is in flight
	isDue     bool      // the member must be probed immediately
	// isInherited is set if the failures began before the member left and rejoined.
	isInherited bool
}

// wake makes the watcher check for due probes now. Safe for any goroutine.
func (r *prober) wake() { tasks.Signal(r.wakeup) }

// watch probes the members' client ports as they become due, until the gateway stops.
func (r *prober) watch() {
	k := &portWatcher{prober: r, members: make(map[string]*memberProbeState), results: make(chan memberProbeResult)}
	due := k.nextCheck()
	defer k.probes.Wait()
	for {
		select {
		case <-r.tasks.Ctx.Done():
			return
		case <-due:
		case <-r.wakeup:
		case a := <-k.results:
			k.applyResult(a)
			if e := k.members[a.member]; e != nil && e.isRefusing() {
				due = time.After(probePeriod)
			}
			continue
		}
		k.refresh(time.Now())
		k.startProbes()
		due = k.nextCheck()
	}
}

func (k *portWatcher) nextCheck() <-chan time.Time {
	now := time.Now()
	for _, e := range k.members {
		if e.isProbing || e.needsProbes(now) {
			return time.After(k.normalPeriod() / checksPerPeriod)
		}
	}
	return tasks.AfterAligned(idleCheckPeriod)
}

// needsProbes reports whether the member needs probing: clients were recently sent to it, or its health is in doubt.
func (e *memberProbeState) needsProbes(now time.Time) bool {
	return e.present && (e.isDue || now.Before(e.until) || e.failures > 0 || e.ports.isUndecided())
}

// needsRecheck reports whether it is time to check if a port's fault has ended. A port that may be closed on purpose is
// rechecked only while this balancer has clients.
func (k *portWatcher) needsRecheck(e *memberProbeState, now time.Time) bool {
	return e.present && now.Sub(e.probedAt) >= faultRecheckPeriod &&
		slices.ContainsFunc(e.faults(), func(f balance.DoorFault) bool { return f.Matters || now.Before(k.busyUntil) })
}

// refresh updates the watched members from the balancer table.
func (k *portWatcher) refresh(now time.Time) {
	if picks := k.table.Picks(); picks != k.picks {
		k.picks, k.busyUntil = picks, now.Add(probeWindow)
	}
	contacts := k.table.Contacts()
	k.present = len(contacts)
	present := make(map[string]bool, len(contacts))
	for _, c := range contacts {
		if k.members[c.Member] == nil {
			k.members[c.Member] = &memberProbeState{ports: make(portStates), open: make(map[balance.Door]bool)}
		}
		e := k.members[c.Member]
		e.update(c, now)
		present[c.Member] = true
		if e.failures >= probeFailureThreshold || len(e.ports) > 0 || e.isDue {
			k.publish(e) // publish again, in case the member's restart has cleared its entry in the table
		}
	}
	for id, e := range k.members {
		if e.present && !present[id] {
			k.probeSharers(e)
		}
		if e.present = present[id]; !e.present && now.Sub(e.seen) > probeStateTTL {
			k.table.SetProbeFailed(id, false)
			k.table.SetSuspect(id, false)
			k.table.SetDoorFaults(id, nil)
			delete(k.members, id)
		}
	}
}

// probeSharers schedules a probe of each member that shares a client port with a departed member, as a cloned machine
// does.
func (k *portWatcher) probeSharers(gone *memberProbeState) {
	for _, e := range k.members {
		e.isDue = e.isDue || e != gone && e.hasAnyOf(gone.Doors)
	}
}

func (e *memberProbeState) hasAnyOf(endpoints []balance.Door) bool {
	return slices.ContainsFunc(endpoints, func(d balance.Door) bool { return slices.Contains(e.Doors, d) })
}

// update applies c, the member's current entry in the balancer table.
func (e *memberProbeState) update(c balance.Contact, now time.Time) {
	if c.Sent > 0 && c.Sent != e.Sent {
		e.until = now.Add(probeWindow)
	}
	if !e.hasAnyOf(c.Doors) { // all ports have changed, so earlier results do not apply
		e.isDue = e.failures > 0 || len(e.ports) > 0
		e.reached, e.failures = false, 0
	}
	hasReturned := !e.present || c.Sent < e.Sent
	hasChanged := hasReturned || !slices.Equal(c.Doors, e.Doors)
	e.isDue = e.isDue || hasChanged && (e.failures > 0 || len(e.ports) > 0) || c.Hints > e.Hints && len(e.ports) == 0
	e.isInherited = e.failures > 0 && (e.isInherited || hasReturned)
	if e.isInherited && c.HasArrivals { // clients reach the new process by another network path
		e.reached, e.failures, e.isInherited, e.isDue = false, 0, false, true
		clear(e.open)
	}
	e.keepOnly(c.Doors)
	e.Contact, e.seen = c, now
}

// publish stores the probe results of a member in the balancer table.
func (k *portWatcher) publish(e *memberProbeState) {
	k.table.SetProbeFailed(e.Member, e.failures > 0)
	k.table.SetSuspect(e.Member, e.failures >= probeFailureThreshold)
	k.table.SetDoorFaults(e.Member, e.faults())
}

// period returns the interval between two probes of a member.
func (k *portWatcher) period(e *memberProbeState) time.Duration {
	if e.isRefusing() {
		return probePeriod
	}
	return k.normalPeriod()
}

// normalPeriod returns the normal probe interval, which grows with the number of members.
func (k *portWatcher) normalPeriod() time.Duration {
	return max(probePeriod, time.Duration(k.present)*probePeriodPerMember)
}

// isRefusing reports whether the member has begun to refuse connections, but is not yet considered down.
func (e *memberProbeState) isRefusing() bool {
	return e.refused && 0 < e.failures && e.failures < probeFailureThreshold
}

// isDue reports whether it is time to probe a member.
func (k *portWatcher) isDue(e *memberProbeState, now time.Time) bool {
	return e.present && e.isDue || now.Sub(e.probedAt) >= k.period(e) && (e.needsProbes(now) || k.needsRecheck(e, now))
}

// startProbes starts the probes that are due. Each member is probed in its own goroutine, so a slow one delays no
// other.
func (k *portWatcher) startProbes() {
	now := time.Now()
	for _, e := range k.members {
		if e.isProbing || !k.isDue(e, now) {
			continue
		}
		e.probedAt, e.isProbing, e.isDue = now, true, false
		c := e.Contact
		k.probes.Go(func() {
			a := k.probePorts(c)
			select {
			case k.results <- a:
			case <-k.tasks.Ctx.Done():
			}
		})
	}
}

// applyResult updates a member's state with the results of its probes, and publishes that state.
func (k *portWatcher) applyResult(a memberProbeResult) {
	id, e := a.member, k.members[a.member]
	if e == nil {
		return
	}
	e.isProbing = false
	defer k.publish(e)
	for _, p := range a.results {
		k.applyPortResult(e, p)
	}
	if a.any {
		if e.failures >= probeFailureThreshold {
			k.log.Info("member takes clients again", "member", id)
		}
		e.reached, e.failures = true, 0
		return
	}
	if e.reached = e.reached || k.wasOpen(e.Doors); !e.reached {
		return
	}
	var late net.Error
	e.refused = !errors.As(a.err, &late) || !late.Timeout()
	if e.failures++; e.failures == probeFailureThreshold {
		k.log.Warn("member takes no clients", "member", id, "err", a.err,
			"reason", "its client port is unreachable, so clients are sent to other members; if it is still running, check its firewall and its log")
	}
}

// wasOpen reports whether one of the given ports has ever responded, for any member. A cloned machine advertises the
// same ports as its original.
func (k *portWatcher) wasOpen(endpoints []balance.Door) bool {
	for _, e := range k.members {
		if e.reached && slices.ContainsFunc(endpoints, func(d balance.Door) bool { return e.open[d] }) {
			return true
		}
	}
	return false
}
