//go:build linux

package fleets

import (
	"math"
	"slices"
)

// The fullest member may be fuller than in the control by so many roots of the mean, which is about the standard deviation of
// a load that chance decides.
const (
	alikeDeviations  = 1.0 // without failures, most clients go the same way in both worlds
	partedDeviations = 2.0 // failures and retries make the worlds part
)

// checkEvenness requires that the fullest member of a healthy fleet is no fuller than in the control.
func (j *judgment) checkEvenness() {
	if j.Is("incident", "deploy") {
		j.except("uneven", "deploy") // the clients of the next backend go to the others while a repaired member waits for its trial
	}
	got, mean := j.excessLoad()
	want, controlMean := j.control.excessLoad()
	if j.Is("traffic", "bursty") && mean > controlMean && controlMean > 0 {
		want *= mean / controlMean // the final periods can begin at different times, and then only one of them may have a burst
	}
	deviations := partedDeviations
	if j.hasNoFailures() {
		deviations = alikeDeviations
	}
	allowed := want + slack + deviations*math.Sqrt(mean)
	j.report("uneven", got > allowed, "the fullest member has %.1f sessions above the mean of %.1f, and %.1f in the control (limit %.1f)",
		got, mean, want, allowed)
}

// excessLoad returns the sessions of the fullest member above the mean, and that mean, on average over the final period.
// Unless visits are long, it leaves out a member that has started late, because that may fill more slowly than in the control.
func (f *fleet) excessLoad() (excess, mean float64) {
	for _, sessions := range f.loads {
		if f.Is("who", "newcomer", "restarted") && !f.Is("visits", "long") {
			sessions = sessions[:f.size-1]
		}
		total := 0
		for _, n := range sessions {
			total += n
		}
		share := float64(total) / float64(len(sessions))
		excess += float64(slices.Max(sessions)) - share
		mean += share
	}
	samples := float64(len(f.loads))
	return excess / samples, mean / samples
}

// checkPlacement requires that users whom their address places change members no more often than in the control, where only
// the bound on load makes them. Users with cookies have checkAffinity.
func (j *judgment) checkPlacement() {
	if !j.Is("affinity", "cookie-ip") || j.keepsCookies() || !j.hasNoFailures() {
		return
	}
	got, want := count(j.clients, (*client).hasChangedMember), count(j.control.clients, (*client).hasChangedMember)
	allowed := want + slack + int(maxDeviations*math.Sqrt(float64(want)))
	j.report("misplaced", got > allowed, "users without cookies change members %d times, and %d times in the control (limit %d)", got, want, allowed)
}

// checkDisplacement requires that an outage of all backends leaves no more residents away from the member that they have
// reached than in the control, apart from those that were sent elsewhere as the control of a verdict.
func (j *judgment) checkDisplacement() {
	isEntryBackFirst := j.Is("incident", "outage") && j.Is("entry", "first")
	if !isEntryBackFirst && !j.Is("incident", "short-outage", "failing-user") {
		return
	}
	isDisplaced := func(c *client) bool { return c.role == resident && c.lastServer != c.latest().entry }
	got, want := count(j.clients, isDisplaced), count(j.control.clients, isDisplaced)
	allowed := want + slack + int(maxDeviations*math.Sqrt(float64(want)))
	j.report("displaced", got > allowed, "%d residents end at another member than they have reached, and %d in the control (limit %d)",
		got, want, allowed)
}
