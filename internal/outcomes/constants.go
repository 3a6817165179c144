package outcomes

import "time"

// The evidence.
const (
	// Tick is the interval at which members settle, report and assess outcomes.
	Tick = time.Second
	// settleTicks is how long a session has to last to be a success, unless it ends in order.
	settleTicks = 4
	// SettleTime is the longest time after its start in which a session can fail.
	SettleTime = (settleTicks + 1) * Tick
	// ArrivalTicks is how long a redirected client has to arrive, and its member to report that.
	ArrivalTicks = 3
	// shareDecay is the weight that earlier outcomes keep in [Estimate.Share] with each tick that has clients.
	shareDecay = 15.0 / 16
)

// The verdict.
const (
	// minStreak is how many clients in a row an ill member has failed.
	minStreak = 12
	// minAddresses is from how many addresses those clients have come, unless the member has never seen that many.
	minAddresses = 3
	// affinityTime is how long a verdict leaves affinity alone. It outlasts a deploy.
	affinityTime = 30 * time.Second
	// lastingTime is the age of a verdict after which its member must have failed again, for affinity to be released. A
	// member that is only quiet has probably recovered.
	lastingTime = 10 * time.Second
	// earlyTrialInterval lies between the trials of one balancer during affinityTime, and lateTrialInterval after it.
	earlyTrialInterval = 5 * time.Second
	lateTrialInterval  = 30 * time.Second
	// quietTime is how long a verdict lasts without a failure. It leaves time for a late trial and its report.
	quietTime = 50 * time.Second
)

// The bound on load.
const (
	// maxTurns is how many times its turn a member gets before load stops preferring it. The manual promises 1.5, which
	// leaves room for the delay of reports.
	maxTurns = 1.3
	// minKept is the share of its new clients that a member must keep to be free of the bound.
	minKept = 0.5
	// turnDecay is the weight that earlier clients keep with each tick that has clients, for a memory of 30 such ticks.
	turnDecay = 29.0 / 30
)
