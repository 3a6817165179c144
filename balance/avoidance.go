package balance

import (
	"slices"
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
	// A client that never gets in at a healthy member may be one that reaches only an avoided member, as through a VPN.
	keepsReturning := slices.ContainsFunc(g.targets, func(t *Target) bool { return q.Cookie.returned(&t.ids) > maxReturns })
	isHere := q.Counted
	if isHere || keepsReturning {
		return d.place(g.all, q, near)
	}
	if t := d.trial(g, q, near); t != nil {
		return t
	}
	t := d.place(g, q, near)
	if d.hasMissed(g, q, t) {
		return d.scan(g.all, q, t)
	}
	return t
}

// trial returns the avoided target for which the client is a trial, or nil. A trial is a client that would go there without
// the verdict too, so no verdict ever sends a member more clients than it would get anyway.
func (d *Directory) trial(g *group, q *Query, near bool) *Target {
	now := monotonic.Nanos(d.o.now())
	awaitsTrial := func(t *Target) bool {
		r := t.recordFor(near)
		showsNothing := q.MayNotArrive && r == t.arrived
		isReleased := q.Cookie.Outcome(t) == Hit // or its cookie would have led it there
		return r.verdict.Load().IsTrialDue && r.nextTrial.Load() <= now && !showsNothing && !isReleased
	}
	if q.IsMoving || !slices.ContainsFunc(g.avoided, awaitsTrial) {
		return nil
	}
	t := d.place(g.all, q, near)
	if !awaitsTrial(t) {
		return nil
	}
	if q.Preview == 0 && t.recordFor(near).nextTrial.Swap(now+int64(outcomes.TrialTime)) > now { // another loop was faster
		return nil
	}
	return t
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
