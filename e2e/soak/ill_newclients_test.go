//go:build linux

package soak

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// The goals for clients without affinity.
const (
	illGraceTime     = 10 * time.Second // clients count from then on,
	illGraceClients  = 20               // or once so many have met the member
	maxFailedPercent = 3
	maxDeployReturn  = 15 * time.Second
	maxLongReturn    = 50 * time.Second
)

// The waits between trials, as the manual gives them.
const (
	firstTrialWait   = 5 * time.Second
	longestTrialWait = 40 * time.Second
)

const (
	illWarmUp     = 5 * time.Second
	illDeployTime = 8 * time.Second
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

// illLong repairs the member at the worst moment: the wait between trials is at its longest, and a trial has just failed.
func illLong(t *testing.T, c illCell) []illFigure {
	cluster := illness.StartCluster(t, c.Options)
	run := startIllRun(t, cluster.Site, c.rate, c.Illness.Kinds()...)
	verdict := awaitIllVerdict(t, cluster)
	if _, ok := run.traffic.Await(verdict.Add(longestTrialWait-firstTrialWait), illPatience, illness.Visit.HasMetIllness); !ok {
		t.Fatal("the ill member gets no trial")
	}
	failed, trials := run.afterGrace(verdict).Failed(), scheduledTrials(time.Since(verdict))
	besidesTrials := illness.Share{Some: max(failed.Some-trials, 0), All: failed.All}
	return []illFigure{
		{what: "avoided after", figure: illSeconds(verdict.Sub(run.fellIll))},
		{"fail", failed.String(), fmt.Sprintf("%d %% and %d trials", maxFailedPercent, trials), besidesTrials.IsAtMost(maxFailedPercent)},
		returnFigure(run.repair(), maxLongReturn),
	}
}

// illDeploy repairs the member after the time of a deploy. Sparse traffic brings no verdict so soon, so the illness lasts until one.
func illDeploy(t *testing.T, c illCell) []illFigure {
	cluster := illness.StartCluster(t, c.Options)
	run := startIllRun(t, cluster.Site, c.rate, c.Illness.Kinds()...)
	awaitIllVerdict(t, cluster)
	time.Sleep(time.Until(run.fellIll.Add(illDeployTime)))
	return []illFigure{returnFigure(run.repair(), maxDeployReturn)}
}

// illHAProxy counts from the end of the grace time. HAProxy has no state that changes after that.
func illHAProxy(t *testing.T, c illCell) []illFigure {
	run := startIllRun(t, illness.StartHAProxy(t, c.Options), c.rate, illness.Ordinary)
	failed := run.sampleAfterGrace(c.rate).Failed()
	return []illFigure{{what: "fail", figure: failed.String()}, {what: "serves again after", figure: illSeconds(run.repair())}}
}

// sampleAfterGrace returns the clients of 5 s after the grace time, or of as long as it takes 100 to come.
func (r *illRun) sampleAfterGrace(rate int) illness.Visits {
	const leastTime, leastClients = 5 * time.Second, 100
	time.Sleep(illGraceTime + max(leastTime, leastClients*time.Second/time.Duration(rate)))
	return r.traffic.Visits().Since(r.fellIll.Add(illGraceTime))
}

// afterGrace returns the clients that count. With sparse traffic, the twentieth client to meet the member would be a trial minutes
// after the verdict. The count then begins with the verdict, which is stricter than the goal.
func (r *illRun) afterGrace(verdict time.Time) illness.Visits {
	visits, from := r.traffic.Visits(), verdict
	if met := visits.Where(illness.Visit.HasMetIllness); len(met) >= illGraceClients && met[illGraceClients-1].Began.Before(from) {
		from = met[illGraceClients-1].Began
	}
	return visits.Since(from).Since(r.fellIll.Add(illGraceTime))
}

// repair ends the illness, and returns the time until the member serves a client.
func (r *illRun) repair() time.Duration {
	repaired := time.Now()
	r.site.SetIll(false)
	served, ok := r.traffic.Await(repaired, illPatience, illness.Visit.IsServedByIllMember)
	if !ok {
		r.t.Fatal("the repaired member serves no client")
	}
	return served.Began.Sub(repaired)
}

// scheduledTrials returns how many trials a verdict of the given age has had, if each was one client and came as early as it may.
func scheduledTrials(age time.Duration) (n int) {
	earliestWait := func(failedAt time.Duration) time.Duration {
		return min(firstTrialWait+failedAt, longestTrialWait) * 3 / 4
	}
	for at := earliestWait(0); at <= age; at += earliestWait(at) {
		n++
	}
	return n
}

func returnFigure(took, limit time.Duration) illFigure {
	return illFigure{"serves again after", illSeconds(took), illSeconds(limit), took <= limit}
}

func illSeconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
