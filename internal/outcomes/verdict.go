package outcomes

import (
	"math"
	"slices"
	"time"
)

// A Verdict says what a balancer makes of an [Estimate].
type Verdict uint8

// The verdicts.
const (
	Healthy  Verdict = iota // or no worse than the others
	Doubtful                // its latest clients have failed, and those of another member have not
	Unproven                // it fails all its clients, but no other member has had one since
	Failing                 // it fails all its clients, while another member serves its own
)

// A Judgment is a verdict with the streak that has led to it.
type Judgment struct {
	Verdict Verdict
	Streak  Streak
	// IsShared is true if the member stays Failing although the latest clients of all the others have failed too.
	IsShared bool

	excused   int       // failures of the streak that other members have shared
	pending   Streak    // whose failures are the next to be excused
	witnessed time.Time // an early success of another member that is well after the start of the streak
	attempts  uint16    // of the estimate, when the streak last grew
}

// Evidence is the least streak that can make a member [Failing].
type Evidence struct{ Failures, Addresses int }

const (
	// chance is how improbable a streak has to be at the failure rate of the other members.
	chance = 1e-9
	// skew covers the length of a batch and the delay of its report.
	skew = 1500 * time.Millisecond
	// forgetAfter is how long a verdict lasts without a client.
	forgetAfter = 15 * time.Minute
	// outageAddresses is how many addresses must fail at each other member to end the verdict Failing. Fewer may be bad clients
	// that keep retrying while no good one comes.
	outageAddresses = 32
)

// Judge returns the verdict on e beside the estimates of the other members. previous is its last result for that member.
// A success or a common outage lifts the verdict Failing. A restart, which forgets the streak, does not.
func Judge(e *Estimate, others []*Estimate, least Evidence, previous Judgment, now time.Time) Judgment {
	if previous.Streak.isEndedBy(e.LastSuccess) {
		previous = Judgment{}
	}
	j := previous
	j.Verdict, j.Streak, j.IsShared = Healthy, e.Streak, false
	if j.Streak.Failures != previous.Streak.Failures {
		j.attempts = e.Attempts
	}
	if j.Streak.Failures == 0 {
		j.Streak = previous.Streak
	}
	known := e.Known
	for _, o := range others {
		known |= o.Known
	}
	s := j.Streak
	better, outage := least.unmetBy(others, known), Evidence{least.Failures, outageAddresses}
	switch {
	case s.Failures == 0, now.Sub(s.Last) > forgetAfter:
		return Judgment{}
	case len(better) == 0 && previous.Verdict == Failing && len(outage.unmetBy(others, known)) > 0:
		j.IsShared = true
	case len(better) == 0:
		j.witnessed = time.Time{}
		j.excuse(others, now)
		return j
	}
	for _, o := range better {
		if from, _ := s.middle(); j.witnessed.Before(from) && o.LastSuccess.After(from) {
			j.witnessed = o.LastSuccess
		}
	}
	if j.witnessed.IsZero() && len(better) < len(others) {
		j.excuse(slices.DeleteFunc(slices.Clone(others), func(o *Estimate) bool { return slices.Contains(better, o) }), now)
	}
	s.Failures -= min(j.excused, s.Failures)
	isSignificant := least.isMetBy(s, known) && math.Pow(failureRate(others), float64(s.Failures)) < chance
	switch {
	case previous.Verdict == Failing, isSignificant && j.isAlone(e, others):
		j.Verdict = Failing
	case isSignificant:
		j.Verdict = Unproven
	case slices.ContainsFunc(better, func(o *Estimate) bool { return o.Streak.Failures == 0 }):
		j.Verdict = Doubtful
	}
	return j
}

// excuse discounts the failures that others have shared. Successes settle later than failures, so it waits until each of the
// others has failed a client as recent, or has had the time to report a success.
func (j *Judgment) excuse(others []*Estimate, now time.Time) {
	if j.pending.Failures <= j.excused {
		j.pending = j.Streak
	}
	isBehind := func(o *Estimate) bool { return o.Streak.Last.Before(j.pending.Last) }
	if now.Sub(j.pending.Last) > SettleTime+skew || !slices.ContainsFunc(others, isBehind) {
		j.excused = j.pending.Failures
	}
}

// isAlone rules out a backend that has gone down or come back for every member, which shows as a success before or after
// the streak. Another member must have had one in its middle. For a short burst, it is enough that no other has had a failure,
// unless e has had later clients, which may be about to succeed.
func (j *Judgment) isAlone(e *Estimate, others []*Estimate) bool {
	s := j.Streak
	if from, to := s.middle(); j.witnessed.After(from) && j.witnessed.Before(to) {
		return true
	}
	hasSucceeded := func(o *Estimate) bool {
		return o.LastSuccess.After(s.First) && o.LastSuccess.Before(s.Last.Add(SettleTime))
	}
	hasFailed := func(o *Estimate) bool { return o.LastFailure.After(s.First.Add(-skew)) }
	return e.Attempts == j.attempts && slices.ContainsFunc(others, hasSucceeded) && !slices.ContainsFunc(others, hasFailed)
}

// isEndedBy reports whether a success has followed s. A report's times shift by its delay, so the success that preceded s may
// appear to lie within its first half.
func (s Streak) isEndedBy(success time.Time) bool {
	return success.After(s.First.Add(s.Last.Sub(s.First) / 2))
}

// middle returns the time of s without its first and last quarter, in which chance may have prolonged a common outage.
func (s Streak) middle() (from, to time.Time) {
	margin := max(s.Last.Sub(s.First)/4, skew)
	return s.First.Add(margin), s.Last.Add(-margin)
}

// isMetBy requires many addresses, or most of the known ones if clients have few, as behind a NAT or on a laptop. The known
// addresses are only a sample, so a streak with many others shows that clients do not have few.
func (least Evidence) isMetBy(s Streak, known Addresses) bool {
	const few = 10
	hasFew := s.Addresses.coversMostOf(known) && (s.Addresses.Len() < few || known.coversMostOf(s.Addresses))
	return s.Failures >= least.Failures && (s.Addresses.Len() >= least.Addresses || hasFew)
}

// unmetBy returns the estimates whose streaks fall short of the evidence.
func (least Evidence) unmetBy(estimates []*Estimate, known Addresses) []*Estimate {
	return slices.DeleteFunc(slices.Clone(estimates), func(e *Estimate) bool { return least.isMetBy(e.Streak, known) })
}

// failureRate is that of all estimates together, and a half without any clients.
func failureRate(estimates []*Estimate) float64 {
	failures, total := 1.0, 2.0
	for _, e := range estimates {
		failures, total = failures+e.Failures, total+e.Failures+e.Successes
	}
	return failures / total
}
