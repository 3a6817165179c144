package balance

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// This file implements passive health checking, also known as outlier detection. A running member can fail clients in
// two ways: redirected clients do not reach it, or one of its services fails them. Each has its own health record.
// From a record, [outcomes.Assess] derives a verdict, which says whether the member is unhealthy and whether new
// clients avoid it. avoidance.go applies the verdicts to picks.

// A healthRecord holds the statistics and the health state of one service of a member, or of the redirects to a
// member.
type healthRecord struct {
	// estimate holds the reported successes and failures. It is guarded by Directory.mu.
	estimate outcomes.Estimate
	// assessment is the result of the latest health evaluation, with the history that the next one needs. It is guarded
	// by Directory.mu.
	assessment outcomes.Assessment

	// verdict is a copy of assessment.Verdict that picks can read without a lock. It is never nil.
	verdict atomic.Pointer[outcomes.Verdict]
	// nextTrial is the earliest time, in monotonic nanoseconds, at which this balancer may send another client to test
	// whether the member has recovered.
	nextTrial atomic.Int64
	// isControlDue is true if this balancer should send one of the member's clients elsewhere, to test whether another
	// member can serve it; see [outcomes.Control].
	isControlDue atomic.Bool
	// attempts is a hashed bit set of the sticky clients that this balancer has sent to the member while it is avoided;
	// see [Query.attemptBit].
	attempts [64]atomic.Uint64
	// isReported is true if the member has sent a health report for the service.
	isReported atomic.Bool
}

// A recordKey identifies one of a member's health records by balancer URI and service name.
type recordKey struct{ balancer, service string }

// newHealthRecord returns a record that starts out healthy.
func newHealthRecord() *healthRecord {
	r := new(healthRecord)
	r.verdict.Store(new(outcomes.Verdict))
	return r
}

// renewRecords gives each service that m advertises a health record, and drops the records of withdrawn services. A
// withdrawn service whose latest clients have failed keeps its record, or those failures would count as new when it
// returns. The caller must hold Directory.mu.
func (m *member) renewRecords() {
	records := make(map[recordKey]*healthRecord)
	for key, r := range m.records {
		if r.estimate.Streak > 0 {
			records[key] = r
		}
	}
	for _, e := range m.advert.Entries {
		key := recordKey{e.Balance, e.Service}
		records[key] = m.records[key]
		if records[key] == nil {
			records[key] = newHealthRecord()
		}
	}
	m.records = records
}

// A comparison holds health records that are evaluated together, because a member counts as unhealthy only while
// another one succeeds. evidence[i] is the input to [outcomes.Assess] for records[i].
type comparison struct {
	records  []*healthRecord
	evidence []outcomes.Evidence
}

// add adds r to c unless it is already there. It returns r's element of c.evidence, for the caller to fill in.
func (c *comparison) add(r *healthRecord) *outcomes.Evidence {
	i := slices.Index(c.records, r)
	if i < 0 {
		i = len(c.records)
		c.records = append(c.records, r)
		c.evidence = append(c.evidence, outcomes.Evidence{Estimate: r.estimate, Previous: r.assessment})
	}
	return &c.evidence[i]
}

// Assess evaluates the health of all members from their latest reports, and updates the table from which targets are
// picked. It reports whether there is a change that alarms or this member's advert may have to show. Call it once in
// each [outcomes.Tick].
func (d *Directory) Assess() (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.o.now()
	for _, c := range d.comparisons() {
		changed = c.assess(!d.OnlyObserves.Load(), now) || changed
	}
	d.updateEntryRole()
	if changed {
		d.swap()
	}
	return changed
}

// redirectsKey is the map key for the health records of redirects. It is empty so that no balancer URI can equal it.
const redirectsKey = ""

// comparisons groups the health records for evaluation. The services behind each balancer URI form one group, under
// that URI. The records of redirects form another, under redirectsKey. The caller must hold Directory.mu.
func (d *Directory) comparisons() map[string]*comparison {
	all := map[string]*comparison{redirectsKey: {}}
	for _, id := range d.order {
		m := d.members[id]
		redirects := all[redirectsKey].add(m.arrived)
		redirects.IsServing = m.isServing() && len(m.targets) > 0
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

// assess evaluates the records in c and publishes their new health states to picks. If enforces is false, unhealthy
// members are marked but not avoided. It reports whether any record has begun or ceased to be unhealthy or avoided.
// The caller must hold Directory.mu.
func (c *comparison) assess(enforces bool, now time.Time) (changed bool) {
	for i, a := range outcomes.Assess(c.evidence, enforces, now) {
		r := c.records[i]
		old := r.assessment.Verdict
		r.update(a, now)
		changed = changed || a.IsIll != old.IsIll || a.IsAvoided != old.IsAvoided
	}
	return changed
}

// update replaces the assessment of r, and publishes it to picks. The caller must hold Directory.mu.
func (r *healthRecord) update(a outcomes.Assessment, now time.Time) {
	old := r.assessment
	r.assessment = a
	if a.IsAvoided && !old.IsAvoided {
		for i := range r.attempts {
			r.attempts[i].Store(0)
		}
	}
	// A failure postpones the trials of all balancers. Further failures do not restart the timer, so clients that keep
	// retrying cannot prevent trials.
	switch {
	case a.IsQuiet && !old.IsQuiet:
		r.nextTrial.Store(monotonic.Nanos(now))
	case a.IsAvoided && !old.IsAvoided, old.IsQuiet && !a.IsQuiet:
		r.nextTrial.Store(monotonic.Nanos(now.Add(a.TrialInterval)))
	}
	if a.Verdict != old.Verdict {
		verdict := a.Verdict
		r.verdict.Store(&verdict)
	}
	// Send one client to another member for each new failure, to test whether that member fails too. These tests thus
	// stop as soon as the failures do.
	if needsControl := a.Control != outcomes.NoControl; !needsControl || a.Streak() > old.Streak() {
		r.isControlDue.Store(needsControl)
	}
}
