//go:build linux

package cluster

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// count counts the answers to m among those asked from a moment to another.
func count(list []harness.Redirect, m *harness.Member, from, to time.Time) (n int) {
	for _, r := range list {
		if r.To == m && !r.Asked.Before(from) && r.Asked.Before(to) {
			n++
		}
	}
	return n
}

// lastTo is when the last answer that led to m came.
func lastTo(list []harness.Redirect, m *harness.Member) (last time.Time) {
	for _, r := range list {
		if r.To == m && r.Answered.After(last) {
			last = r.Answered
		}
	}
	return last
}

// TestKillOneOfThree: 600 clients, kill -9; make soak DRILL=kill has 15,000.
func TestKillOneOfThree(t *testing.T) {
	t.Parallel()
	const visitors = 600
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	c := harness.NewCrowd(t, f, visitors)
	victim := f.Members[1]
	survivors := f.But(victim)
	orphans := c.By()[victim]
	if orphans < visitors/6 {
		t.Fatalf("%s has %d of %d clients: too few to show anything", victim.Name, orphans, visitors)
	}
	p := f.Watch(5*time.Millisecond, survivors...)
	harness.Eventually(t, harness.Patience, func() bool { return count(p.All(), victim, time.Time{}, time.Now()) > 10 },
		"the probe sees no redirect to the living %s", victim.Name)

	killed := time.Now()
	victim.Kill()
	c.Settle(harness.Patience, "visitors after the kill")
	c.Speak()
	c.Settle(harness.Patience, "visitors who spoke again")
	f.Formed(survivors...)
	noticed := p.More(500)
	p.End()

	l := c.Since(killed)
	var back harness.Spread
	for _, e := range l.Entered {
		back = append(back, e.At.Sub(killed))
	}
	if len(back) != orphans {
		t.Errorf("%d clients came back, %d were on %s", len(back), orphans, victim.Name)
	}
	for _, e := range l.Ends {
		if e.Member != victim {
			t.Errorf("visitor %d lost its connection to %s, which lived: %v", e.Visitor, e.Member.Name, e.Err)
		}
	}
	answers := append(p.All(), l.Redirects...)
	if late := count(answers, victim, noticed, time.Now()); late > 0 {
		t.Errorf("%d redirects to the dead member after the others had told of its death", late)
	}
	early := count(answers, victim, killed, noticed)
	window := time.Duration(0)
	if last := lastTo(answers, victim); last.After(killed) {
		window = last.Sub(killed)
	}
	by, most := c.By(), 0
	for _, m := range survivors {
		most = max(most, by[m])
	}
	t.Logf("back %v of %d orphans, %d dead redirects, the last after %.3f s, in vain %d, max/mean over survivors %.3f",
		back, orphans, early, window.Seconds(), len(l.Lost()), float64(most)*float64(len(survivors))/float64(visitors))
}

// TestKillAllAndStartAgain: everybody is gone at once and comes back.
func TestKillAllAndStartAgain(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	c := harness.NewCrowd(t, f, 300)
	for _, m := range f.Members {
		m.Kill()
	}
	began := time.Now()
	f.Start()
	formed := time.Since(began)
	c.Settle(harness.Patience, "visitors after the restart")
	c.Speak()
	c.Settle(harness.Patience, "visitors who spoke again")
	var back harness.Spread
	for _, e := range c.Since(began).Entered {
		back = append(back, e.At.Sub(began))
	}
	t.Logf("kill -9 of all three, started again: formed in %.2f s, %d clients back %v", formed.Seconds(), len(back), back)
}
