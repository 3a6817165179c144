package balance

import (
	"time"

	"github.com/kzfast/kzfast/internal/outcomes"
	"github.com/kzfast/kzfast/internal/util/monotonic"
)

// This file has all that a verdict does to a pick. It takes an avoided target out of its group, and lets three kinds of
// clients reach it all the same: those with affinity, trials, and those that have tried every other target.

// recordFor returns the record whose verdict decides whether t is avoided. A near client is served or relayed, so it does
// not matter whether redirects arrive.
func (t *Target) recordFor(near bool) *record {
	if near || t.sessions.verdict.Load().IsAvoided {
		return t.sessions
	}
	return t.arrived
}

func (t *Target) verdict(near bool) *outcomes.Verdict { return t.recordFor(near).verdict.Load() }

// placeAvoiding is [Directory.place] for a group that has avoided targets.
func (d *Directory) placeAvoiding(g *group, q *Query, near bool) *Target {
	if q.Counted { // it is here already
		return d.place(g.all, q, near)
	}
	for _, t := range g.avoided {
		if d.takeTrial(g, q, t, near) {
			return t
		}
	}
	t := d.place(g, q, near)
	if d.hasMissed(g, q, t) {
		return d.scan(g.all, q, t)
	}
	return t
}

// takeTrial makes the client a trial of the avoided target t, if one is due and the client is fit for it.
func (d *Directory) takeTrial(g *group, q *Query, t *Target, near bool) bool {
	r := t.recordFor(near)
	now, next := monotonic.Nanos(d.o.now()), r.nextTrial.Load()
	if !r.verdict.Load().IsTrialDue || now < next {
		return false
	}
	showsNothing := q.IsPlain && r == t.arrived
	if q.IsMoving || showsNothing || d.hasMissed(g, q, t) {
		return false
	}
	if home := d.byAddress(g.all, q); home != nil && home.Member != t.Member {
		return false
	}
	if q.Preview > 0 {
		return q.Preview == 1
	}
	return r.nextTrial.CompareAndSwap(next, now+int64(outcomes.TrialTime))
}

// isReleased reports whether the client's cookie no longer leads to t: the verdict has lasted, and the client has been sent
// there meanwhile. A page makes many requests at once, so a plain request also needs a failure that is as late as that.
func (q *Query) isReleased(t *Target, v *outcomes.Verdict) bool {
	date := q.Cookie.date(&t.ids)
	if !v.ReleasesAffinity || date.Before(v.Since) {
		return false
	}
	return !q.IsPlain || !date.Add(backSoon*time.Second).After(v.LastFailure)
}

// NeedsDate reports whether c names the member of the avoided target t, but does not show that its client has been sent
// there since the verdict. Any response to that client should then renew the cookie, a refusal too.
func (c *Cookie) NeedsDate(t *Target) bool {
	v := t.verdict(false)
	return v.IsAvoided && c.Outcome(t) == Hit && c.date(&t.ids).Before(v.Since)
}

// isBounded reports whether load must not prefer t for this client. Rebalancing has limits of its own for its moves.
func (q *Query) isBounded(t *Target) bool {
	return !q.IsMoving && t.sessions.verdict.Load().HasHadItsTurns
}
