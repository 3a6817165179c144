package outcomes

import "time"

// Evidence is what a balancer knows about one member in a tick.
type Evidence struct {
	Estimate
	Previous  Assessment // the result of the last tick; zero at first
	IsServing bool       // the member can take clients, unless a verdict prevents it

	Conns  uint64 // the member's open sessions
	Sent   uint64 // total clients that this balancer has redirected or relayed to the member
	Served uint64 // total clients that this balancer has served locally, if it runs on the member
}

// A Verdict is the result of passive health checking for one member, which a balancer uses to pick a target. The zero
// value describes a healthy member.
type Verdict struct {
	IsIll     bool // the member keeps failing its clients, while another member serves them
	IsAvoided bool // the member gets no new clients; never set if balancers only observe

	// The following fields are set only for an avoided member.
	TrialInterval    time.Duration // the interval at which each balancer sends it a trial client
	IsQuiet          bool          // it has failed no client for a whole TrialInterval
	IsLasting        bool          // it has failed a client at least lastingTime after the verdict
	ReleasesAffinity bool          // a sticky client that has been sent there since the verdict goes elsewhere
	Since            time.Time     // when the verdict was reached
	LastFailure      time.Time

	// Control is set for a member that keeps failing, as long as there is no evidence of whether other members would
	// fail too.
	Control Control

	// ExceedsShare is set while a member has less load than the others although it gets far more new clients. It may
	// be dropping them, so balancing by load must not prefer it.
	ExceedsShare bool
}

// A Control says which clients of a failing member a balancer may send to other members as a control group, to see
// whether they are served there.
type Control uint8

// The values of [Verdict.Control].
const (
	NoControl            Control = iota
	ControlWithoutCookie         // clients whose affinity cookie does not name the member
	ControlWithAnyClient
)

// An Assessment is a verdict together with the state that the next call of [Assess] needs.
type Assessment struct {
	Verdict
	illness illness
	turns   turns
}

// Streak returns the number of consecutive failures on which the verdict is based.
func (a *Assessment) Streak() int { return a.illness.streak }

// Assess returns an assessment for each of members, which are the members that serve the same clients. Call it once per
// [Tick]. If enforces is false, a verdict has only IsIll set. Assess is a pure function, and does not modify its
// arguments.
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
