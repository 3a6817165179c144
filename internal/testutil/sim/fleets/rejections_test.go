//go:build linux

package fleets

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/kernel"
)

func TestRejectionCountsUntilASuccessSettlesOrItLapses(t *testing.T) {
	m := &member{admissions: []admission{
		{10 * time.Second, true}, {12 * time.Second, false}, {12500 * time.Millisecond, true}, {20 * time.Second, true},
	}}
	for second, want := range map[int]bool{10: false, 11: true, 16: true, 17: false, 21: true, 69: true, 70: false} {
		if got := m.seemsToFail(time.Duration(second) * time.Second); got != want {
			t.Errorf("at %d s: seemsToFail = %v, want %v", second, got, want)
		}
	}
}

// Each letter is a second: 'A' if the member is avoided, and 'O' if the fleet looks like one in an outage.
func TestVerdictClock(t *testing.T) {
	for name, c := range map[string]struct {
		avoided, outage string
		age             time.Duration
	}{
		"no outage":                        {"AAAAAA", "......", 6 * time.Second},
		"an outage pauses it":              {"AAAAAA", ".OO...", 4 * time.Second},
		"a new verdict restarts it":        {"AA..AA", ".OO...", time.Second},
		"it runs while a verdict is due":   {"AA....", ".OO...", 3 * time.Second},
		"a verdict ends without an outage": {"AAAA.A", "O.....", 5 * time.Second},
	} {
		var clock verdictClock
		for i := range c.avoided {
			clock.tick(time.Duration(i+1)*time.Second, c.avoided[i] == 'A', c.outage[i] == 'O')
		}
		if clock.age != c.age {
			t.Errorf("%s: the age is %v, want %v", name, clock.age, c.age)
		}
	}
}

func TestRejectionsThatLookLikeAnOutage(t *testing.T) {
	kernel.Need(t)
	for name, text := range map[string]string{
		"end a verdict": "fleets 869169357 members=2 illness=backend-fails who=newcomer course=long client=library addresses=shared " +
			"policy=least-connections mode=redirect affinity=cookie-ip traffic=steady visits=rejected entry=first service=http.proxy " +
			"backend=shared file=kaazing",
		"prevent a verdict": "fleets 55252929 illness=backend-fails who=newcomer client=library addresses=shared policy=local " +
			"mode=redirect affinity=none rebalance=all traffic=bursty visits=rejected service=http.proxy backend=sidecar file=kzfast",
		"keep a verdict young": "fleets 30185494 illness=backend-fails who=restarted course=long client=keeper users=returning " +
			"policy=weighted mode=relay affinity=cookie rebalance=all traffic=steady visits=rejected accept=wildcard",
	} {
		for _, finding := range Family.Run(parse(t, text)).Findings {
			t.Errorf("%s: %+v", name, finding)
		}
	}
}
