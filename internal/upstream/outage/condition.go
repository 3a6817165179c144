package outage

import (
	"slices"
	"time"
)

// A Condition is the state of a backend as shown to operators. It is "" for a healthy one.
type Condition string

// The conditions of an unhealthy backend.
const (
	Down     Condition = "down"     // all attempts fail
	Unsteady Condition = "unsteady" // the backend flaps between working and failing
	Faulty   Condition = "faulty"   // the backend answers most requests with an error
	Slow     Condition = "slow"     // most clients wait for LateTime or longer
)

const (
	historyWindow   = time.Minute      // how long samples are kept: the "last minute" that operators are shown
	confirmGap      = 2 * time.Second  // failures this far apart, with no success between them, mean that the backend is Down
	minFlapGap      = 3 * time.Second  // flaps closer than this count as one, since a restart under load causes several
	minFlaps        = 3                // the minimum number of flaps for Unsteady; a deploy and its rollback cause two
	minServerErrors = 3                // the minimum number of 5xx responses for Faulty, since a client can provoke one
	minLateClients  = 2                // the minimum number of late clients for Slow, since one may have sent an expensive request
	alarmHoldTime   = 20 * time.Second // how long Unsteady and Slow outlast their cause, so that the alarm does not flap
	failureExpiry   = 2 * time.Minute  // a failure that has not recurred for this long is ignored
	rareFailures    = 20               // a failure rate below 1/rareFailures is normal under load, not Unsteady
)

// A Sample holds the increase of a backend's counters between two readings.
type Sample struct {
	At     time.Time // the time of the later reading
	Worked uint64
	Failed uint64
	Timed  uint64 // the number of clients whose wait was measured
	Late   uint64 // the number of clients that waited for LateTime or longer
	Errors uint64 // the number of 5xx responses

	Abandoned uint64 // the number of late clients that left without a response
}

// A HealthHistory is the recent history of a backend, from which its [Condition] is derived. One failure says little: a
// backend is down when a later attempt fails too, and unsteady when it flaps several times within a minute. The zero
// value is an empty history.
//
//	failures  ── x ─────────── x x x x x ──────── x ─ x ─ x ─ x ──
//	condition                      down            unsteady
type HealthHistory struct {
	samples      []Sample    // the last minute's samples, except empty ones
	flaps        []time.Time // each change from working to failing within the last minute
	firstFailure time.Time   // the first failure since the last success; zero while the backend works
	lastFailure  time.Time   // the latest failure since the last success
	probeFailed  bool        // a probe has confirmed the failure
	slowAt       time.Time   // when a probe was last slow

	begun      bool
	lastTotals Totals // the counters at the previous reading
}

// Totals holds the cumulative success, failure and latency counters of a backend since the process started.
type Totals struct {
	Worked, Failed, Lost uint64    // the numbers of successes, failures and broken connections
	Probes               [2]uint64 // the numbers of failed and of successful probes
	Timed, Late, Errors  uint64    // the numbers of measured waits, slow waits and 5xx responses
	Abandoned            uint64
}

// Update records how the counters n have changed since the previous call, and reports whether the backend was used
// meanwhile. The first call only sets the baseline.
func (k *HealthHistory) Update(now time.Time, n Totals) (used bool) {
	old := k.lastTotals
	k.lastTotals = n
	if !k.begun {
		k.begun = true
		return false
	}
	s := Sample{At: now, Failed: n.Failed - old.Failed, Timed: n.Timed - old.Timed, Late: n.Late - old.Late, Errors: n.Errors - old.Errors}
	s.Abandoned = n.Abandoned - old.Abandoned
	if worked, lost := n.Worked-old.Worked, n.Lost-old.Lost; worked > lost {
		s.Worked = worked - lost
	}
	k.Add(s)
	if n.Probes != old.Probes {
		k.AddProbe(now, n.Probes[0] == old.Probes[0])
	}
	return s.Worked+s.Failed > 0
}

// Add appends a sample to the history, and drops those that have expired.
func (k *HealthHistory) Add(s Sample) {
	k.samples = dropOld(k.samples, func(o Sample) bool { return s.At.Sub(o.At) > historyWindow })
	k.flaps = dropOld(k.flaps, func(t time.Time) bool { return s.At.Sub(t) > historyWindow })
	if s.Worked+s.Failed+s.Timed > 0 {
		k.samples = append(k.samples, s)
	}
	if s.Failed > 0 {
		k.recordFailure(s.At)
	}
	if s.Worked > 0 {
		k.recordSuccess()
	}
}

func (k *HealthHistory) recordSuccess() {
	k.firstFailure, k.lastFailure, k.probeFailed = time.Time{}, time.Time{}, false
}

func (k *HealthHistory) recordFailure(at time.Time) {
	if k.firstFailure.IsZero() {
		k.firstFailure = at
		if n := len(k.flaps); n == 0 || at.Sub(k.flaps[n-1]) >= minFlapGap {
			k.flaps = append(k.flaps, at)
		}
	}
	k.lastFailure = at
}

// AddSlowProbe records that a health probe which ended at the given time took [LateTime] or longer.
func (k *HealthHistory) AddSlowProbe(at time.Time) { k.slowAt = at }

// AddProbe records the result of a probe.
func (k *HealthHistory) AddProbe(at time.Time, ok bool) {
	if ok {
		k.recordSuccess()
		return
	}
	k.probeFailed = !k.firstFailure.IsZero()
	k.recordFailure(at)
}

// IsFailing reports whether the backend has failed and not worked since.
func (k *HealthHistory) IsFailing() bool { return !k.firstFailure.IsZero() }

// IsEmpty reports whether the history has nothing that could lead to a condition, or that has yet to expire.
func (k *HealthHistory) IsEmpty() bool { return len(k.samples)+len(k.flaps) == 0 && !k.IsFailing() }

// Latest returns the newest sample with any traffic if it was taken after since, and otherwise the zero Sample.
func (k *HealthHistory) Latest(since time.Time) Sample {
	if n := len(k.samples); n > 0 && k.samples[n-1].At.After(since) {
		return k.samples[n-1]
	}
	return Sample{}
}

// IsSlow reports whether most clients of the last minute, and at least two, have waited for [LateTime] or longer.
func (k *HealthHistory) IsSlow() bool {
	all := k.sum()
	return all.Late >= minLateClients && 2*all.Late > all.Timed
}

func (k *HealthHistory) sum() (all Sample) {
	for _, s := range k.samples {
		all.Worked += s.Worked
		all.Failed += s.Failed
		all.Timed += s.Timed
		all.Late += s.Late
		all.Errors += s.Errors
	}
	return all
}

// Evaluate returns the backend's condition, and when that began. With needsSlowProbe, the backend is Slow only if a
// probe was slow too. That is for HTTP, where a late response may be a long poll.
func (k *HealthHistory) Evaluate(now time.Time, needsSlowProbe bool) (c Condition, since time.Time) {
	isConfirmed := k.probeFailed || k.lastFailure.Sub(k.firstFailure) >= confirmGap
	if k.IsFailing() && now.Sub(k.lastFailure) < failureExpiry && isConfirmed {
		return Down, k.firstFailure
	}
	all := k.sum()
	if n := len(k.flaps); n >= minFlaps && now.Sub(k.flaps[n-1]) < alarmHoldTime && all.Failed*rareFailures >= all.Worked+all.Failed {
		return Unsteady, k.flaps[0]
	}
	first := func(has func(*Sample) bool) time.Time {
		return k.samples[slices.IndexFunc(k.samples, func(s Sample) bool { return has(&s) })].At
	}
	if all.Errors >= minServerErrors && 2*all.Errors > all.Timed {
		return Faulty, first(func(s *Sample) bool { return s.Errors > 0 })
	}
	hasSlowProbe := !k.slowAt.IsZero() && now.Sub(k.slowAt) < alarmHoldTime
	mayBeLongPolls := needsSlowProbe && !hasSlowProbe
	if k.IsSlow() && !mayBeLongPolls {
		return Slow, first(func(s *Sample) bool { return s.Late > 0 })
	}
	return "", time.Time{}
}

// dropOld removes the leading elements of list for which old returns true.
func dropOld[T any](list []T, old func(T) bool) []T {
	for len(list) > 0 && old(list[0]) {
		list = list[1:]
	}
	return list
}
