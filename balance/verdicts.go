package balance

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/outcomes"
)

// A verdict only takes preferences away: an avoided target ranks behind the others in the table, and gets a trial client now
// and then, by which it shows its recovery.

// The least evidence against a member. An application may close some of its clients on purpose, but few clients ignore a redirect.
var (
	failingEvidence   = outcomes.Evidence{Failures: 12, Addresses: 10}
	unreachedEvidence = outcomes.Evidence{Failures: 3, Addresses: 3}
)

// doubtTime is how long after its last failure a member is kept from the clients that have failed there.
const doubtTime = 20 * time.Second

// A record is the estimate and the verdict of one target or member. Its plain fields are guarded by Directory.mu.
type record struct {
	estimate    outcomes.Estimate
	turnover    turnover
	judgment    outcomes.Judgment
	trial       trial
	leadsTrials bool               // this balancer is the first to send one
	unserved    outcomes.Addresses // at any member, at the last verdict
	usedAt      time.Time          // by a target or a member, at a verdict

	isReported atomic.Bool   // by the member, which a release before 1.7.0 does not
	isDue      atomic.Bool   // the next client is a trial
	unfit      atomic.Uint64 // the outcomes.Addresses that are not to be that client
	doubted    atomic.Uint64 // the outcomes.Addresses that have lately failed; see Query.hasFailedAt
}

func (r *record) isFailing() bool { return r.judgment.Verdict == outcomes.Failing }

// needsAddress reports whether a pick of r's target depends on the client's address.
func (r *record) needsAddress() bool {
	return r.doubted.Load()|r.unfit.Load()|r.turnover.unbound.Load() != 0
}

// Judge renews all verdicts, and reports whether the table has changed. Call it once in each [outcomes.Tick].
func (d *Directory) Judge() (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.o.now()
	var arrived []*record
	pools := make(map[string][]*record)
	for i, id := range d.order {
		m := d.members[id]
		// A failing member tries the clients that have reached it. One that clients do not reach is tried by the next.
		m.arrived.usedAt, m.arrived.leadsTrials = now, d.order[(i+1)%len(d.order)] == d.o.SelfID
		for _, t := range m.targets {
			t.sessions.usedAt, t.sessions.leadsTrials = now, m.self
			if m.standing(t) > Unreached {
				continue
			}
			if t.sessions.turnover.count(t); !slices.Contains(pools[t.balancer], t.sessions) {
				pools[t.balancer] = append(pools[t.balancer], t.sessions)
				if !t.sessions.isReported.Load() && m.advert.Conns > 0 { // it holds clients, which is all that it can show
					t.sessions.estimate.LastSuccess = now.Add(-outcomes.SettleTime)
				}
			}
		}
		if len(m.targets) > 0 && m.advert.State == Up && !m.linkDown {
			arrived = append(arrived, m.arrived)
		}
	}
	changed = d.judge(arrived, unreachedEvidence, now)
	hasDoubts := false
	for _, balancer := range slices.Sorted(maps.Keys(pools)) {
		changed = d.judge(pools[balancer], failingEvidence, now) || changed
		markLeaks(pools[balancer])
		hasDoubts = hasDoubts || slices.ContainsFunc(pools[balancer], (*record).needsAddress)
	}
	d.hasDoubts.Store(hasDoubts)
	d.forgetRecords(now)
	d.countEntries()
	if changed {
		d.swap()
	}
	return changed
}

// judge compares each of peers with the others, and reports whether the table has to change. Held lock: mu.
func (d *Directory) judge(peers []*record, least outcomes.Evidence, now time.Time) (changed bool) {
	var unprovenSince time.Time
	clients := 0.0
	for _, r := range peers {
		wasFailing := r.isFailing()
		if r.estimate.Streak.Failures > 0 || r.judgment.Streak.Failures > 0 {
			r.judgment = outcomes.Judge(&r.estimate, estimatesBeside(r, peers), least, r.judgment, now)
		}
		changed = changed || r.isFailing() != wasFailing
		if r.doubted.Store(0); r.judgment.Verdict != outcomes.Healthy && now.Sub(r.estimate.Streak.Last) < doubtTime {
			r.doubted.Store(uint64(r.estimate.Streak.Addresses))
		}
		if r.judgment.Verdict == outcomes.Unproven {
			unprovenSince = r.estimate.Streak.First
		}
		share, _ := r.estimate.Share()
		clients += share * float64(max(int16(r.estimate.Attempts-r.trial.attempts), 0))
	}
	for _, r := range peers {
		isNeededAsWitness := !unprovenSince.IsZero() && (r.trial.since.Before(unprovenSince) || r.trial.isDue(now))
		changed = d.scheduleTrial(r, clients, isNeededAsWitness, now) || changed
		r.noteBadClients(peers)
	}
	return changed
}

func estimatesBeside(r *record, peers []*record) (list []*outcomes.Estimate) {
	for _, o := range peers {
		if o != r {
			list = append(list, &o.estimate)
		}
	}
	return list
}

// forgetRecords drops the records that no target uses, unless they await the return of a failing member. Held lock: mu.
func (d *Directory) forgetRecords(now time.Time) {
	const restartTime = 10 * time.Minute
	maps.DeleteFunc(d.records, func(_ recordKey, r *record) bool {
		return r.usedAt.Before(now) && (!r.isFailing() || now.Sub(r.usedAt) > restartTime)
	})
}

// HasDoubts reports whether a pick needs Query.Client, to tell whether that client has lately failed.
func (d *Directory) HasDoubts() bool { return d.hasDoubts.Load() }

// hasFailedAt reports whether a client is among the latest to fail at t, and is about to be sent back there by its cookie or by a
// redirect. A client may return before its own failure is reported, so a quick return counts too. One outsider can cause a
// doubt, so only the clearest of these signs counts while few addresses have failed.
func (q *Query) hasFailedAt(t *Target) bool {
	const several = 3
	failed := outcomes.Addresses(t.sessions.doubted.Load())
	if failed == 0 || t.class == HTTP { // one page with an error must not end a session at a site
		return false
	}
	isListed := failed&outcomes.AddressOf(q.Client) != 0
	if isListed && q.Cookie.Outcome(t) == Hit {
		return true
	}
	isRedirected := q.Visitor != 0 && q.Affinity != ByCookieOrAddress
	return failed.Len() >= several && (isListed && isRedirected || q.Cookie.returned(&t.ids) > 0)
}

// Avoids reports whether a verdict keeps clients from a member.
func (d *Directory) Avoids(member string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	m := d.members[member]
	return m != nil && (m.arrived.isFailing() || slices.ContainsFunc(m.targets, func(t *Target) bool { return t.sessions.isFailing() }))
}

// overrule returns an avoided target that gets the client all the same, or nil: the client is there already, or it has tried
// all the others.
func (g *group) overrule(q *Query) *Target {
	isTried := func(t *Target) bool { return slices.Contains(q.Avoid, t.Member) }
	isHere := q.Counted && q.Trial == 0 // a preview is for a new client
	for _, t := range g.avoided {
		if !isTried(t) && (isHere && t.Local || !slices.ContainsFunc(g.targets, func(o *Target) bool { return !isTried(o) })) {
			return t
		}
	}
	return nil
}
