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
	"github.com/kzfast/kzfast/internal/backends/dial"
	"github.com/kzfast/kzfast/internal/util/coalesce"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// doorPeriod is the time between two tries of the doors of a member to which
	// clients are being sent, or that took none the last time. In a large cluster it is longer,
	// as each member tries each other one: there is a try every doorPace. Only one that refuses
	// connections is tried again as soon as in a small one: a slow answer may be that of a busy
	// member, to which more tries are one more burden.
	doorPeriod = 150 * time.Millisecond
	doorPace   = 50 * time.Millisecond
	// It is looked doorLooks times in a period which are due.
	doorLooks = 3
	// doorIdlePeriod is the time between two looks while no member needs tries.
	doorIdlePeriod = 250 * time.Millisecond
	// doorTimeout bounds a try.
	doorTimeout = 500 * time.Millisecond
	// doorInterest is how long after the last client was sent there a member's doors
	// are tried: as long as its return says something against the member.
	doorInterest = 5 * time.Second
	// doorFailures is how many tries in a row must fail.
	doorFailures = 3
	// doorRecheck is the least time between two tries that only look for the end of a fault.
	doorRecheck = 2 * time.Second
	// doorMemory is how long the state of a member's doors awaits its return.
	doorMemory = 10 * time.Minute
)

// reach finds out whether clients get in at the other members.
type reach struct {
	log     *slog.Logger
	tasks   *tasks.Group
	panics  *panics.Catcher
	dial    *dial.Dialer
	table   *balance.Directory
	tickets tls.ClientSessionCache // makes the next try of a TLS door cheap
	sent    chan struct{}          // asks for an early look; see wake

	identify func(tag string) string // see [State.memberWithTag]

	transport cluster.Transport // see [Options]
}

func newReach(d *dial.Dialer, table *balance.Directory, p *panics.Catcher) *reach {
	return &reach{
		log: d.Log, tasks: d.Tasks, panics: p, dial: d, table: table, tickets: tls.NewLRUClientSessionCache(0), sent: make(chan struct{}, 1),
		identify: func(string) string { return "" },
	}
}

// A doorWatch finds out whether clients get in at the other members, by
// asking where they would. A member that took connections and ceases to
// receives no more clients, although it lives for all other purposes. One that
// never did only loses our relays: clients may have another way to it than we have.
// It belongs to one goroutine.
type doorWatch struct {
	*reach
	members map[string]*doorState
	answers chan answer
	tries   sync.WaitGroup

	present   int       // members that take clients
	picks     uint32    // see [balance.Directory.Picks]
	busyUntil time.Time // doorInterest after this balancer's last client
}

// An answer is how one try ended.
type answer struct {
	member  string
	any     bool  // a door took the connection
	err     error // of one that did not
	results []probeResult
}

// A doorState is what is known of the doors of one member.
type doorState struct {
	balance.Contact           // at the last look that found the member
	seen            time.Time // that look

	ports    portStates
	open     map[balance.Door]bool // those that have ever answered
	tried    time.Time
	until    time.Time // the end of doorInterest
	reached  bool      // clients could get in at some time
	failures int       // tries that failed since
	refused  bool      // the last of them at once
	present  bool      // the member still takes part
	trying   bool      // the answer of a try is to come
	isDue    bool      // one try is wanted at once
	// isInherited says that the failures began before the member was away.
	isInherited bool
}

// wake asks for an early look at the members. Safe for any goroutine.
func (r *reach) wake() { coalesce.Signal(r.sent) }

// watch runs until the gateway stops.
func (r *reach) watch() {
	k := &doorWatch{reach: r, members: make(map[string]*doorState), answers: make(chan answer)}
	due := k.nextLook()
	defer k.tries.Wait()
	for {
		select {
		case <-r.tasks.Ctx.Done():
			return
		case <-due:
		case <-r.sent:
		case a := <-k.answers:
			k.judge(a)
			if e := k.members[a.member]; e != nil && e.closed() {
				due = time.After(doorPeriod)
			}
			continue
		}
		k.look(time.Now())
		k.try()
		due = k.nextLook()
	}
}

func (k *doorWatch) nextLook() <-chan time.Time {
	now := time.Now()
	for _, e := range k.members {
		if e.trying || e.needsTries(now) {
			return time.After(k.pace() / doorLooks)
		}
	}
	return coalesce.After(doorIdlePeriod)
}

// needsTries reports whether clients were lately sent to the member, or there are doubts about it.
func (e *doorState) needsTries(now time.Time) bool {
	return e.present && (e.isDue || now.Before(e.until) || e.failures > 0 || e.ports.isUndecided())
}

// needsRecheck reports whether it is time to see if a fault has ended. One that may be intended is left alone while there are
// no clients.
func (k *doorWatch) needsRecheck(e *doorState, now time.Time) bool {
	return e.present && now.Sub(e.tried) >= doorRecheck &&
		slices.ContainsFunc(e.faults(), func(f balance.DoorFault) bool { return f.Matters || now.Before(k.busyUntil) })
}

// look brings the list of members up to date.
func (k *doorWatch) look(now time.Time) {
	if picks := k.table.Picks(); picks != k.picks {
		k.picks, k.busyUntil = picks, now.Add(doorInterest)
	}
	contacts := k.table.Contacts()
	k.present = len(contacts)
	present := make(map[string]bool, len(contacts))
	for _, c := range contacts {
		if k.members[c.Member] == nil {
			k.members[c.Member] = &doorState{ports: make(portStates), open: make(map[balance.Door]bool)}
		}
		e := k.members[c.Member]
		e.update(c, now)
		present[c.Member] = true
		if e.failures >= doorFailures || len(e.ports) > 0 || e.isDue {
			k.publish(e) // a restart has cleared the table's record
		}
	}
	for id, e := range k.members {
		if e.present && !present[id] {
			k.doubtSharers(e)
		}
		if e.present = present[id]; !e.present && now.Sub(e.seen) > doorMemory {
			k.table.SetProbeFailed(id, false)
			k.table.SetSuspect(id, false)
			k.table.SetDoorFaults(id, nil)
			delete(k.members, id)
		}
	}
}

// doubtSharers asks for a try of the members that have a door of one that is gone, as its clone would.
func (k *doorWatch) doubtSharers(gone *doorState) {
	for _, e := range k.members {
		e.isDue = e.isDue || e != gone && e.hasAnyOf(gone.Doors)
	}
}

func (e *doorState) hasAnyOf(doors []balance.Door) bool {
	return slices.ContainsFunc(doors, func(d balance.Door) bool { return slices.Contains(e.Doors, d) })
}

// update takes what the table now says of the member.
func (e *doorState) update(c balance.Contact, now time.Time) {
	if c.Sent > 0 && c.Sent != e.Sent {
		e.until = now.Add(doorInterest)
	}
	if !e.hasAnyOf(c.Doors) { // nothing is known of the new ones
		e.isDue = e.failures > 0 || len(e.ports) > 0
		e.reached, e.failures = false, 0
	}
	hasReturned := !e.present || c.Sent < e.Sent
	hasChanged := hasReturned || !slices.Equal(c.Doors, e.Doors)
	e.isDue = e.isDue || hasChanged && (e.failures > 0 || len(e.ports) > 0) || c.Hints > e.Hints && len(e.ports) == 0
	e.isInherited = e.failures > 0 && (e.isInherited || hasReturned)
	if e.isInherited && c.HasArrivals { // clients have another way to the new process
		e.reached, e.failures, e.isInherited, e.isDue = false, 0, false, true
		clear(e.open)
	}
	e.keepOnly(c.Doors)
	e.Contact, e.seen = c, now
}

// publish tells the table what speaks against a member.
func (k *doorWatch) publish(e *doorState) {
	k.table.SetProbeFailed(e.Member, e.failures > 0)
	k.table.SetSuspect(e.Member, e.failures >= doorFailures)
	k.table.SetDoorFaults(e.Member, e.faults())
}

// period is the time between two tries of a member.
func (k *doorWatch) period(e *doorState) time.Duration {
	if e.closed() {
		return doorPeriod
	}
	return k.pace()
}

// pace is the usual one.
func (k *doorWatch) pace() time.Duration {
	return max(doorPeriod, time.Duration(k.present)*doorPace)
}

// closed reports whether a member has begun to refuse connections.
func (e *doorState) closed() bool { return e.refused && 0 < e.failures && e.failures < doorFailures }

// isDue reports whether it is time for the next try of a member.
func (k *doorWatch) isDue(e *doorState, now time.Time) bool {
	return e.present && e.isDue || now.Sub(e.tried) >= k.period(e) && (e.needsTries(now) || k.needsRecheck(e, now))
}

// try connects to the doors that are due. A member that is slow to answer holds
// up no other.
func (k *doorWatch) try() {
	now := time.Now()
	for _, e := range k.members {
		if e.trying || !k.isDue(e, now) {
			continue
		}
		e.tried, e.trying, e.isDue = now, true, false
		c := e.Contact
		k.tries.Go(func() {
			a := k.tryDoors(c)
			select {
			case k.answers <- a:
			case <-k.tasks.Ctx.Done():
			}
		})
	}
}

// judge draws the conclusions from an answer.
func (k *doorWatch) judge(a answer) {
	id, e := a.member, k.members[a.member]
	if e == nil {
		return
	}
	e.trying = false
	defer k.publish(e)
	for _, p := range a.results {
		k.judgePort(e, p)
	}
	if a.any {
		if e.failures >= doorFailures {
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
	if e.failures++; e.failures == doorFailures {
		k.log.Warn("member takes no clients", "member", id, "err", a.err,
			"reason", "its client port is unreachable, so clients are sent to other members; if it is still running, check its firewall and its log")
	}
}

// wasOpen reports whether one of doors has answered for any member. A clone has the doors of its original.
func (k *doorWatch) wasOpen(doors []balance.Door) bool {
	for _, e := range k.members {
		if e.reached && slices.ContainsFunc(doors, func(d balance.Door) bool { return e.open[d] }) {
			return true
		}
	}
	return false
}
