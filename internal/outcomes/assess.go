package outcomes

import (
	"slices"
	"time"
)

// Evidence is what a balancer knows about one member in a tick.
type Evidence struct {
	Estimate
	Previous  Assessment // the result of the last tick; zero at first
	IsServing bool       // it could take clients, but for a verdict

	Conns  uint64 // its load
	Sent   uint64 // the clients that this balancer has ever redirected or relayed there
	Served uint64 // those that this balancer has ever served itself, if the member is its own
}

// A Verdict is all that a balancer needs to know about a member to place a client. The zero value is that of a healthy member.
type Verdict struct {
	IsIll     bool // it has failed many clients in a row, while another member has not
	IsAvoided bool // it gets no new clients; an ill member is not avoided if too many are, or if balancers only observe

	// These are set only for an avoided member.
	IsTrialDue       bool      // it gets the next client whose turn it is there
	ReleasesAffinity bool      // a client that has been sent there since the verdict goes elsewhere
	Since            time.Time // when the verdict fell
	LastFailure      time.Time

	// HasHadItsTurns is set while a member stays emptier than the others although it gets far more clients. It may be losing
	// them, so load must not prefer it.
	HasHadItsTurns bool
}

// An Assessment is a verdict with the history that the next one needs.
type Assessment struct {
	Verdict
	illness illness
	turns   turns
}

// Streak returns the failures in a row on which the verdict rests.
func (a *Assessment) Streak() int { return a.illness.streak }

// Assess returns the assessment of each of the members that share some clients. Call it once in each [Tick]. Unless enforces
// is set, a verdict has only IsIll. The result depends on the arguments alone, and they are not changed.
func Assess(members []Evidence, enforces bool, now time.Time) []Assessment {
	list := make([]Assessment, len(members))
	all := summarize(members, now)
	var ill []int
	for i := range members {
		m, a := &members[i], &list[i]
		a.illness = m.Previous.illness.next(m, all, now)
		a.IsIll = a.illness.isActive
		if a.IsIll && m.IsServing {
			ill = append(ill, i)
		}
	}
	countTurns(list, members)
	if !enforces {
		return list
	}

	// At most half of the members are avoided, and a later verdict displaces no earlier one.
	slices.SortStableFunc(ill, func(i, j int) int { return list[i].illness.since.Compare(list[j].illness.since) })
	for _, i := range ill[:min(len(ill), all.serving/2)] {
		list[i].Verdict = list[i].illness.avoid(&members[i], now)
	}
	boundTurns(list, members)
	return list
}

// A summary counts the members that are serving.
type summary struct {
	serving    int
	succeeding int // see Evidence.isSucceeding
	failing    int // they have lately failed minStreak clients in a row

	lastSuccess time.Time // of any member
}

func summarize(members []Evidence, now time.Time) (s summary) {
	for i := range members {
		m := &members[i]
		if m.IsServing {
			s.serving++
		}
		if m.isSucceeding(now) {
			s.succeeding++
		}
		if m.IsServing && m.Streak >= minStreak && m.hasFailedLately(now) {
			s.failing++
		}
		if m.LastSuccess.After(s.lastSuccess) {
			s.lastSuccess = m.LastSuccess
		}
	}
	return s
}

// isSucceeding reports whether m is serving, and its latest client has not failed. A standby gets no clients until another
// member is avoided, so it counts without any, and its old failures do not.
func (m *Evidence) isSucceeding(now time.Time) bool {
	hasFailed := m.LastFailure.After(m.LastSuccess) && m.hasFailedLately(now)
	return m.IsServing && !hasFailed
}

func (m *Evidence) hasFailedLately(now time.Time) bool { return now.Sub(m.LastFailure) < quietTime }

// An illness follows a member's streak. Its failures and its age count only while another member succeeds, so that an
// outage of all members is held against none.
type illness struct {
	streak       int // as last reported
	failures     int // those of them that count
	firstFailure time.Time

	isActive bool
	since    time.Time
	age      time.Duration
	failedAt time.Duration // the age at the latest failure
}

// next returns the state of the illness one tick later.
func (v illness) next(m *Evidence, all summary, now time.Time) illness {
	if all.failing == all.serving {
		return illness{streak: m.Streak}
	}
	if m.Streak < v.streak { // a success, a restart or an operator has ended the streak
		v = illness{}
	}
	newFailures := m.Streak - v.streak
	v.streak = m.Streak
	othersSucceeding := all.succeeding
	if m.isSucceeding(now) {
		othersSucceeding--
	}
	isRecent := m.hasFailedLately(now)
	if othersSucceeding == 0 && all.lastSuccess.Before(v.firstFailure) { // the others were only idle, and now fail too
		return illness{streak: m.Streak}
	}
	if othersSucceeding == 0 {
		v.isActive = v.isActive && isRecent
		return v
	}

	if v.isActive {
		v.age += Tick
	}
	if v.failures == 0 && newFailures > 0 {
		v.firstFailure = now
	}
	if newFailures > 0 {
		v.failures += newFailures
		v.failedAt = v.age
	}
	haveOthersReported := now.Sub(v.firstFailure).Round(Tick) >= reportTime
	v.isActive = v.failures >= minStreak && haveOthersReported && isRecent
	if v.isActive && v.since.IsZero() {
		v.since = now
	}
	return v
}

// avoid returns the verdict on an ill member that is avoided.
func (v illness) avoid(m *Evidence, now time.Time) Verdict {
	wait := min(firstWait+v.failedAt, maxWait) // the age is the sum of the earlier waits, so each failed trial doubles it
	return Verdict{
		IsIll: true, IsAvoided: true, Since: v.since, LastFailure: m.LastFailure,
		IsTrialDue:       now.Sub(m.LastFailure) >= wait,
		ReleasesAffinity: v.age >= affinityTime && v.failedAt >= lastingTime,
	}
}
