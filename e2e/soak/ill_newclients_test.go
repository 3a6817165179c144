//go:build linux

package soak

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// The goals for clients without affinity.
const (
	illGraceTime     = 20 * time.Second // clients count from then on,
	illGraceClients  = 20               // or once so many have met the member
	maxFailedPercent = 3
	maxDeployReturn  = 10 * time.Second
	maxLongReturn    = 50 * time.Second
)

const (
	illWarmUp     = 5 * time.Second
	illDeployTime = 8 * time.Second
	maxBurstTime  = 2 * time.Second // a burst that takes longer may have waited for the verdict to end
)

// An illRun is a site under steady traffic whose member has fallen ill.
type illRun struct {
	t       *testing.T
	site    *illness.Site
	traffic *illness.Traffic
	fellIll time.Time
}

func startIllRun(t *testing.T, site *illness.Site, rate int, kinds ...illness.Kind) *illRun {
	traffic := site.StartTraffic(rate, kinds...)
	time.Sleep(illWarmUp)
	site.SetIll(true)
	return &illRun{t, site, traffic, time.Now()}
}

// awaitIllVerdict returns the time at which the first member is seen to avoid the ill one.
func awaitIllVerdict(t *testing.T, c *illness.Cluster) time.Time {
	harness.Eventually(t, illPatience, func() bool { return c.IsAvoidedAt(0) }, "the ill member is not avoided")
	return time.Now()
}

// illLong repairs the member at the worst moment: trials are as rare as they get, and a round of them has just failed.
func illLong(t *testing.T, c illCell) []illFigure {
	cluster := illness.StartCluster(t, c.Options)
	run := startIllRun(t, cluster.Site, c.rate, c.Illness.Kinds()...)
	verdict := awaitIllVerdict(t, cluster)
	run.awaitFailedTrials(verdict.Add(illness.StayTime))
	visits := run.traffic.Visits()
	from := run.endOfGrace(visits, verdict)
	counted, besidesTrials := visits.Since(from), visits.BesidesTrials(verdict, max(c.NumIll, 1)).Since(from).Failed()
	return []illFigure{
		{what: "avoided after", figure: illSeconds(verdict.Sub(run.fellIll))},
		{what: "fail", figure: counted.Failed().String()},
		{"fail besides the trials", besidesTrials.String(), fmt.Sprint(maxFailedPercent, " %"), besidesTrials.IsAtMost(maxFailedPercent)},
		run.repair(c.Size, maxLongReturn),
	}
}

// illDeploy repairs the member after the time of a deploy. Sparse traffic brings no verdict so soon, so the illness lasts until one.
func illDeploy(t *testing.T, c illCell) []illFigure {
	cluster := illness.StartCluster(t, c.Options)
	run := startIllRun(t, cluster.Site, c.rate, c.Illness.Kinds()...)
	awaitIllVerdict(t, cluster)
	time.Sleep(time.Until(run.fellIll.Add(illDeployTime)))
	return []illFigure{run.repair(c.Size, maxDeployReturn)}
}

// illHAProxy counts from the end of the grace time. HAProxy has no state that changes after that.
func illHAProxy(t *testing.T, c illCell) []illFigure {
	run := startIllRun(t, illness.StartHAProxy(t, c.Options), c.rate, illness.Ordinary)
	failed := run.sampleAfterGrace(c.rate).Failed()
	figures := []illFigure{{what: "fail", figure: failed.String()}}
	if c.Illness == illness.Unreachable { // otherwise HAProxy has never stopped sending clients
		back := run.repair(c.Size, maxDeployReturn)
		figures = append(figures, illFigure{what: back.what, figure: back.figure})
	}
	return figures
}

// awaitFailedTrials returns when a trial after since has failed, and the other balancers have had the time for theirs.
func (r *illRun) awaitFailedTrials(since time.Time) {
	const roundTime = 6 * time.Second
	if _, ok := r.traffic.Await(since, illPatience, illness.Visit.HasMetIllness); !ok {
		r.t.Fatal("the ill member gets no trial")
	}
	time.Sleep(roundTime)
}

// sampleAfterGrace returns the clients of 5 s after the grace time, or of as long as it takes 100 to come.
func (r *illRun) sampleAfterGrace(rate int) illness.Visits {
	const leastTime, leastClients = 5 * time.Second, 100
	time.Sleep(illGraceTime + max(leastTime, leastClients*time.Second/time.Duration(rate)))
	return r.traffic.Visits().Since(r.fellIll.Add(illGraceTime))
}

// endOfGrace returns the time from which clients count. With sparse traffic, the twentieth client to meet the member would be a
// trial minutes after the verdict. The count then begins with the verdict, which is stricter than the goal.
func (r *illRun) endOfGrace(visits illness.Visits, verdict time.Time) time.Time {
	from := verdict
	if met := visits.Where(illness.Visit.HasMetIllness); len(met) >= illGraceClients && met[illGraceClients-1].Began.Before(from) {
		from = met[illGraceClients-1].Began
	}
	return slices.MaxFunc([]time.Time{from, r.fellIll.Add(illGraceTime)}, time.Time.Compare)
}

// repair ends the illness, and measures the time until the member serves a client. If sparse traffic has brought it none within
// limit, a burst of clients shows whether it would have served the next one.
func (r *illRun) repair(members int, limit time.Duration) illFigure {
	const burstPerMember = 15 // a random policy then misses the member less than once in a million
	f := illFigure{what: "serves again", figure: "no", goal: illSeconds(limit) + " or its next client"}
	repaired := time.Now()
	r.site.SetIll(false)
	if served, ok := r.traffic.Await(repaired, limit, illness.Visit.IsServedByIllMember); ok {
		f.figure, f.isKept = "after "+illSeconds(served.Began.Sub(repaired)), true
		return f
	}
	for i := range burstPerMember * members {
		if r.site.Visit(illness.Follower, r.site.Entrances[i%len(r.site.Entrances)]).IsServedByIllMember() {
			f.figure, f.isKept = "with its next client, after "+illSeconds(time.Since(repaired)), time.Since(repaired) < limit+maxBurstTime
			break
		}
	}
	return f
}

func illSeconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
