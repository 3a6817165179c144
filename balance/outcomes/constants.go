package outcomes

import "time"

// Constants for collecting outcomes.
const (
	// Tick is the interval at which members settle, report and assess outcomes.
	Tick = time.Second
	// settleTicks is how long a session has to last to count as a success, unless it closes normally before that.
	settleTicks = 4
	// SettleTime is the longest time after its start in which a session can fail.
	SettleTime = (settleTicks + 1) * Tick
	// ArrivalTicks is the time allowed for a redirected client to arrive at its member, and for that member to report
	// it.
	ArrivalTicks = 3
	// shareDecay is the factor by which earlier outcomes in [Estimate.Share] decay in each tick that has clients.
	shareDecay = 15.0 / 16
)

// Constants for reaching a verdict.
const (
	// minStreak is the number of consecutive clients that a member must fail to count as ill.
	minStreak = 12
	// minAddresses is the number of distinct addresses that those clients must come from, unless the member has never
	// seen that many.
	minAddresses = 3
	// affinityTime is how long after a verdict sticky clients still go to the member. It is longer than a typical
	// deploy.
	affinityTime = 30 * time.Second
	// lastingTime is how long after a verdict the member must still have failed a client, for its sticky clients to be
	// sent elsewhere. A member without such a failure has probably recovered.
	lastingTime = 10 * time.Second
	// earlyTrialInterval is the interval between a balancer's trial clients during affinityTime. lateTrialInterval
	// applies after that.
	earlyTrialInterval = 5 * time.Second
	lateTrialInterval  = 30 * time.Second
	// quietTime is how long a verdict lasts without a failure. It leaves time for a late trial and its report.
	quietTime = 50 * time.Second
)

// Constants that limit how much balancing by load may prefer one member.
const (
	// maxTurns is the multiple of an equal share of new clients above which a member is no longer preferred for its low
	// load. The manual promises 1.5, which leaves room for the delay of reports.
	maxTurns = 1.3
	// minKept is the fraction of its new clients that a member must retain to be exempt from maxTurns.
	minKept = 0.5
	// turnDecay is the factor by which earlier client counts decay in each tick that has clients. It gives a memory of
	// about 30 such ticks.
	turnDecay = 29.0 / 30
)
