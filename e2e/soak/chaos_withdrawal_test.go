//go:build linux

package soak

import (
	"cmp"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A chaosWithdrawal takes the access of a guest away at one member, while its clients wait there among bystanders.
//
// Nothing can free a backend for them until the reload has returned. So whatever a backend sees of the guest from
// the end of the staging on is a fault, and the verdict compares no clocks.
type chaosWithdrawal struct {
	*chaosRun
	gateway *chaosGateway
	rule    chaosRule
	guest   chaosIdentity
	random  *rand.Rand
	began   time.Time

	clients     sync.WaitGroup
	waiters     map[chaosWait][]*chaosFlow
	idle        atomic.Int32  // connections that have had their first response
	backendGone chan struct{} // closed when the handovers have begun
	released    chan struct{} // closed when the backends are free again
	outage      *chaosEvent   // of the backend that hands over, once it has stopped

	staged   atomic.Bool
	sighting atomic.Pointer[string] // the first that a backend has seen of the guest since then
}

const chaosWithdrawalAttempts = 3

// withdrawal returns the operation that applies a rule by a reload or an upgrade. It begins again if another operation
// takes its member away.
func withdrawal(rule chaosRule, by chaosEventKind) func(*chaosRun, chaosStep) {
	return func(c *chaosRun, s chaosStep) {
		for range chaosWithdrawalAttempts {
			c.pacer.awaitTurn()
			s.gateway = c.claimMember(s.gateway)
			done := c.withdraw(s, rule, by)
			if s.gateway.withdrawing.Unlock(); done {
				return
			}
		}
	}
}

// claimMember locks the first member from g on that takes clients and has no other withdrawal. Waiting for g itself would
// push withdrawals behind the end of the other operations.
func (c *chaosRun) claimMember(g *chaosGateway) *chaosGateway {
	first := slices.Index(c.all(), g) % len(c.outer)
	members := slices.Concat(c.outer[first:], c.outer[:first])
	free := -1
	if !harness.Holds(harness.Patience, func() bool {
		free = slices.IndexFunc(members, func(m *chaosGateway) bool {
			return !c.wasUnder(m.Name, inAbsence, time.Now()) && m.withdrawing.TryLock()
		})
		return free >= 0
	}) {
		free = 0
		members[free].withdrawing.Lock()
	}
	return members[free]
}

// withdraw reports whether the reload has found all clients waiting.
func (c *chaosRun) withdraw(s chaosStep, rule chaosRule, by chaosEventKind) bool {
	g := s.gateway
	w := c.newWithdrawal(g, rule)
	if !w.stage() {
		w.release()
		return false
	}
	w.staged.Store(true)
	time.Sleep(s.hold) // for other operations to meet the waiting clients

	e := c.begin(eventWithdrawal, g.Name, w.guest.user+": "+rule.reason)
	report := c.reload(s, by, "without "+w.guest.user, func(g *chaosGateway) {
		if rule.withdraw(&g.access, w.guest); by == eventUpgrade {
			g.ReplaceProgram()
		}
	})
	c.finish(e)
	if c.wasUnder(g.Name, inShutdown, w.began) {
		c.mu.Lock()
		e.kind = eventLateWithdrawal
		c.mu.Unlock()
	}
	w.release()
	return w.judge(report)
}

func (c *chaosRun) newWithdrawal(g *chaosGateway, rule chaosRule) *chaosWithdrawal {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := len(c.withdrawals)
	w := &chaosWithdrawal{
		chaosRun: c, gateway: g, rule: rule, guest: c.guests[n], random: chaosRandom(c.seed, 3000+n), began: time.Now(),
		waiters: make(map[chaosWait][]*chaosFlow), backendGone: make(chan struct{}), released: make(chan struct{}),
	}
	c.withdrawals[w.guest.user] = w
	return w
}

// await reports whether a step of the staging has succeeded before the member was taken away.
func (w *chaosWithdrawal) await(what string, cond func() bool) bool {
	isAbsent := func() bool { return w.wasUnder(w.gateway.Name, inAbsence, w.began) }
	if !harness.Holds(harness.Patience/2, func() bool { return isAbsent() || cond() }) {
		w.failf("%s: %s: timeout while waiting for %s", w.gateway.Name, w.guest.user, what)
		return false
	}
	return !isAbsent()
}

// stopBackend begins the handovers, which cannot end before the release.
func (w *chaosWithdrawal) stopBackend() {
	backend := w.handovers[w.gateway.Name]
	w.outage = w.begin(eventHandover, backend.name, "")
	backend.handOver()
	close(w.backendGone)
}

// release frees the backends, and waits until every client has ended.
func (w *chaosWithdrawal) release() {
	w.pacer.awaitTurn()
	if w.outage == nil {
		close(w.backendGone)
	} else {
		w.handovers[w.gateway.Name].comeBack()
		w.finish(w.outage)
	}
	close(w.released)
	w.clients.Wait()
}

// sight notes that a backend has got something of a user.
func (c *chaosRun) sight(user, what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.withdrawals[user]; w != nil && w.staged.Load() {
		w.sighting.CompareAndSwap(nil, &what)
	}
}

// judge checks what the grants cannot: that the guest has ended, is reported, and has reached no backend. It reports
// whether all of that could be checked.
func (w *chaosWithdrawal) judge(report string) bool {
	name := w.gateway.Name + ": " + w.guest.user
	if report == "" { // the member was stopped, or the reload has reported its failure
		return false
	}
	withdrawn := make(map[chaosWait]int)
	for wait, flows := range w.waiters {
		for _, f := range flows {
			if f.traits&isGuest == 0 {
				continue
			}
			if withdrawn[wait]++; f.end == endCompleted {
				w.failf("%v was served without access", f)
			}
		}
	}
	if w.wasUnder(w.gateway.Name, slices.Concat(inShutdown, inKill), w.began) {
		return false // which ends clients by itself, and so frees backends early
	}
	if what := w.sighting.Load(); what != nil {
		w.failf("%s has reached a backend: %s", name, *what)
	}
	// An idle connection has nothing that was admitted: its next request is refused instead.
	if got, want := w.countReported(report), withdrawn[waitQueued]+withdrawn[waitHandover]; got != want {
		w.failf("%s: %d clients reported as %q, want %d: %s", name, got, w.rule.reason, want, report)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for wait, n := range withdrawn {
		w.withdrawn[wait] += n
	}
	return true
}

// countReported reads the number of the rule's reason in "3 closed (a reason)" or "3 closed (2 a reason, 1 another)".
func (w *chaosWithdrawal) countReported(report string) int {
	reason := regexp.QuoteMeta(w.rule.reason)
	match := regexp.MustCompile(`(\d+) closed \(` + reason + `\)|(\d+) ` + reason).FindStringSubmatch(report)
	if match == nil {
		return 0
	}
	return int(harness.Atoi(w.t, cmp.Or(match[1], match[2])))
}
