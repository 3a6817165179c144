package outcomes

import "time"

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
	IsIll     bool // it keeps failing its clients, while another member serves them
	IsAvoided bool // it gets no new clients; an ill member is not avoided if balancers only observe

	// These are set only for an avoided member.
	TrialInterval    time.Duration // between two trials of one balancer
	IsQuiet          bool          // it has failed no client for a whole TrialInterval
	IsLasting        bool          // it has still failed a client some seconds after the verdict
	ReleasesAffinity bool          // a client that has been sent there since the verdict goes elsewhere
	Since            time.Time     // when the verdict fell
	LastFailure      time.Time

	// Control is set for a member that keeps failing, while no client shows whether the others would fail too.
	Control Control

	// HasHadItsTurns is set while a member stays emptier than the others although it gets far more clients. It may be losing
	// them, so load must not prefer it.
	HasHadItsTurns bool
}

// A Control says which clients of a failing member a balancer may send elsewhere, to see whether they are served there.
type Control uint8

// The values of [Verdict.Control].
const (
	NoControl            Control = iota
	ControlWithoutCookie         // those whose affinity cookie does not name the member
	ControlWithAnyClient
)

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
	for i := range members {
		m, a := &members[i], &list[i]
		a.illness = m.Previous.illness.next(m, members, now)
		switch {
		case !enforces || !m.IsServing:
			a.IsIll = a.illness.isIll()
		case a.illness.isIll():
			a.Verdict = a.illness.avoid(m, now)
		default:
			a.Control = a.illness.control(m, members, now)
		}
	}
	countTurns(list, members)
	if enforces {
		boundTurns(list, members)
	}
	return list
}
