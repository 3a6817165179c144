package balance

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/outcomes"
)

// Two things can go wrong for a client at a member that lives: it does not arrive there, or its service fails it. Each has
// a record, and [outcomes.Assess] applies the same rule to both. avoidance.go has the effect of its verdicts on a pick.

// A record is the evidence on one service of a member, or on the arrivals at a member, with its assessment.
type record struct {
	// Guarded by Directory.mu.
	estimate   outcomes.Estimate
	assessment outcomes.Assessment

	verdict    atomic.Pointer[outcomes.Verdict] // that of the assessment, for picks; never nil
	nextTrial  atomic.Int64                     // monotonic nanoseconds before which this balancer sends no trial
	isReported atomic.Bool                      // by the member, which a release before 1.7.0 does not do
}

// A recordKey names the record of a service behind a balancer URI.
type recordKey struct{ balancer, service string }

func newRecord() *record {
	r := new(record)
	r.verdict.Store(new(outcomes.Verdict))
	return r
}

// renewRecords gives each service in m's advert a record. A service that is withdrawn keeps its record during a streak, whose
// failures would otherwise count again on its return. Held lock: mu.
func (m *member) renewRecords() {
	records := make(map[recordKey]*record)
	for key, r := range m.records {
		if r.estimate.Streak > 0 {
			records[key] = r
		}
	}
	for _, e := range m.advert.Entries {
		key := recordKey{e.Balance, e.Service}
		records[key] = m.records[key]
		if records[key] == nil {
			records[key] = newRecord()
		}
	}
	m.records = records
}

// A comparison holds the records that are assessed together, each with its evidence.
type comparison struct {
	records  []*record
	evidence []outcomes.Evidence
}

// add returns the evidence of r, and adds r first if it is not listed yet.
func (c *comparison) add(r *record) *outcomes.Evidence {
	i := slices.Index(c.records, r)
	if i < 0 {
		i = len(c.records)
		c.records = append(c.records, r)
		c.evidence = append(c.evidence, outcomes.Evidence{Estimate: r.estimate, Previous: r.assessment})
	}
	return &c.evidence[i]
}

// Assess renews all verdicts, and reports whether one has changed for operators or other members. Call it once in each
// [outcomes.Tick].
func (d *Directory) Assess() (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.o.now()
	for _, c := range d.comparisons() {
		changed = c.assess(!d.OnlyObserves.Load(), now) || changed
	}
	d.countEntries()
	if changed {
		d.swap()
	}
	return changed
}

// comparisons returns one comparison for the services behind each balancer URI, and one for the arrivals under the key "".
// Held lock: mu.
func (d *Directory) comparisons() map[string]*comparison {
	all := map[string]*comparison{"": {}}
	for _, id := range d.order {
		m := d.members[id]
		all[""].add(m.arrived).IsServing = m.isServing() && len(m.targets) > 0
		for _, t := range m.targets {
			if all[t.balancer] == nil {
				all[t.balancer] = new(comparison)
			}
			e := all[t.balancer].add(t.sessions)
			e.IsServing = e.IsServing || m.standing(t) <= Unreached
			e.Conns = uint64(m.load.conns.Load())
			e.Served += t.sent[ViaHere].Load()
			for via := range ViaHere {
				e.Sent += t.sent[via].Load()
			}
		}
	}
	return all
}

// assess publishes the new verdicts of c, and reports whether one has changed as [Directory.Assess] means it. Held lock: mu.
func (c *comparison) assess(enforces bool, now time.Time) (changed bool) {
	for i, a := range outcomes.Assess(c.evidence, enforces, now) {
		r := c.records[i]
		old := r.assessment.Verdict
		r.assessment = a
		if a.Verdict != old {
			verdict := a.Verdict
			r.verdict.Store(&verdict)
		}
		changed = changed || a.IsIll != old.IsIll || a.IsAvoided != old.IsAvoided || isShownAsDisabled(a.Verdict) != isShownAsDisabled(old)
	}
	return changed
}

// isShownAsDisabled reports whether earlier releases are to take a target for disabled. They then drop the affinity of its
// clients, and send no trials.
func isShownAsDisabled(v outcomes.Verdict) bool { return v.ReleasesAffinity && !v.IsTrialDue }

// MarkAvoided sets Entry.IsAvoided in this member's advert, and returns the number of such entries.
func (d *Directory) MarkAvoided(own *Advert) (n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	self := d.members[d.o.SelfID]
	if self == nil {
		return 0
	}
	for i := range own.Entries {
		e := &own.Entries[i]
		r := self.records[recordKey{e.Balance, e.Service}]
		e.IsAvoided = isShownAsDisabled(self.arrived.assessment.Verdict) || (r != nil && isShownAsDisabled(r.assessment.Verdict))
		if e.IsAvoided {
			n++
		}
	}
	return n
}
