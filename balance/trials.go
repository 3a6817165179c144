package balance

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/outcomes"
)

// A bad client is one that every member fails or rejects. It shows nothing as a trial, and its retries can be most of all attempts.

// A trial measures the time since the last client of a record.
type trial struct {
	attempts uint16 // of the estimate, at the last verdict
	since    time.Time
	passed   float64 // good clients that the other members have had meanwhile
	lag      float64 // 0 at one balancer, and from 1 to 1.5 at the others, which step in if that one has no clients
	isArmed  bool    // record.isDue was set

	armedTicks   int                // that have passed since then
	armedClients float64            // likewise
	explained    outcomes.Addresses // were unserved at some member before the last client came
	isVoid       bool               // the last client has turned out to be a bad one
}

// isDue allows about one client in a hundred. If that takes too long for a readmission within a minute, it allows one in thirty.
// A void trial has cost no good client, so it is repeated.
func (t *trial) isDue(now time.Time) bool {
	clients, seconds := t.passed, now.Sub(t.since).Seconds()
	return clients >= 100*(1+t.lag) && seconds >= 2+5*t.lag || clients >= 30 && seconds >= 40+9*t.lag || t.isVoid && seconds >= 1+5*t.lag
}

// scheduleTrial asks for a client for a failing member, or for an idle one with which a suspected one could be compared. It
// reports whether that has changed. Held lock: mu.
func (d *Directory) scheduleTrial(r *record, clients float64, isNeededAsWitness bool, now time.Time) (changed bool) {
	t := &r.trial
	wasArmed := t.isArmed
	if t.passed += clients; t.attempts != r.estimate.Attempts || t.isArmed && !r.isDue.Load() {
		if *t = (trial{attempts: r.estimate.Attempts, since: now, explained: r.unserved}); !r.leadsTrials {
			t.lag = 1 + float64(d.intn(500))/1000
		}
		isNeededAsWitness = false
	}
	if t.isArmed = isNeededAsWitness || r.isFailing() && t.isDue(now); t.isArmed != wasArmed {
		r.isDue.Store(t.isArmed)
	}
	if t.isArmed {
		t.armedTicks, t.armedClients = t.armedTicks+1, t.armedClients+clients
	}
	return t.isArmed != wasArmed
}

// noteBadClients keeps the clients that peers have not served from the trial of a failing r, and voids a trial whose client
// is one of them. Good clients may share their addresses, so a trial does not wait long for another. While all peers fail,
// any client will do, and every trial is void. Held lock: mu.
func (r *record) noteBadClients(peers []*record) {
	const maxTicks, maxClients = 10, 20
	if r.unfit.Store(0); !r.isFailing() {
		return
	}
	var bad outcomes.Addresses
	for _, o := range peers {
		if !o.isFailing() {
			bad |= o.estimate.Unserved
		}
	}
	t := &r.trial
	if last := r.estimate.Unserved &^ t.explained; last.Len() == 1 && last&bad != 0 || r.judgment.IsShared {
		t.isVoid = true
	}
	if t.isArmed && !r.judgment.IsShared && t.armedTicks <= maxTicks && t.armedClients <= maxClients {
		r.unfit.Store(uint64(bad))
	}
	r.unserved = bad | r.estimate.Unserved
}

// takeTrial returns the target for which this client is a trial, or nil.
func (g *group) takeTrial(q *Query) *Target {
	for _, t := range g.trials {
		showsResult := (!q.IsPlain || t.record == t.sessions) && outcomes.Addresses(t.record.unfit.Load())&outcomes.AddressOf(q.Client) == 0
		if showsResult && q.Trial == 0 && !q.Counted && t.record.isDue.Load() && !slices.Contains(q.Avoid, t.Member) &&
			t.record.isDue.CompareAndSwap(true, false) {
			return t.Target
		}
	}
	return nil
}

// A trialTarget is a target whose record awaits a trial.
type trialTarget struct {
	*Target
	record *record
}
