package balance

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
)

// A report has room for about eight estimates, so a round of all services takes over a minute here.
func TestRecoveryIsReportedOutOfTurn(t *testing.T) {
	now := vectorNow
	clock := func() time.Time { return now }
	ill, other := cluster(Options{SelfID: memberID(0), now: clock}, 2), cluster(Options{SelfID: memberID(1), now: clock}, 2)
	services := make(map[string]outcomes.Estimate)
	for i := range MaxEntries - 1 {
		services[fmt.Sprint("service ", i)] = outcomes.Estimate{Successes: 100, Attempts: 1000, LastSuccess: now}
	}
	heard := make(map[uint32]bool)
	exchange := func(echo outcomes.Estimate) (streak int) {
		now, services["echo"] = now.Add(outcomes.Tick), echo
		report := ill.AppendHealthReport(nil, services, 240)
		other.ApplyHealthReport(memberID(0), report)
		for _, e := range outcomes.ParseReport(report, now).Estimates {
			heard[e.Key] = true
		}
		return other.members[memberID(0)].targets[0].sessions.estimate.Streak
	}
	failing := outcomes.Estimate{LastFailure: now, Streak: 50}
	if exchange(failing) == 0 {
		t.Fatal("the first report lacks the first service")
	}
	if exchange(outcomes.Estimate{Successes: 1, LastSuccess: now}) > 0 {
		t.Error("the end of a streak has to wait for its turn")
	}
	for range len(services) / 7 {
		exchange(failing)
	}
	for name := range services {
		if !heard[serviceKey(name)] {
			t.Fatalf("%s was never reported", name)
		}
	}
}
