//go:build linux

package cluster

import (
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestStoppedMemberIsSkipped: SIGSTOP until the others have noticed, then SIGCONT.
func TestStoppedMemberIsSkipped(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	c := harness.NewCrowd(t, f, 90)
	sleeper := f.Members[0]
	others := f.But(sleeper)
	p := f.Watch(10*time.Millisecond, others...)
	harness.Eventually(t, harness.Patience, func() bool { return count(p.All(), sleeper, time.Time{}, time.Now()) > 10 },
		"the probe sees no redirect to %s", sleeper.Name)

	stopped := time.Now()
	sleeper.Signal(syscall.SIGSTOP)
	c.Speak()
	f.Formed(others...)
	noticed := p.More(300)
	woken := time.Now()
	sleeper.Signal(syscall.SIGCONT)

	answers := p.All()
	if late := count(answers, sleeper, noticed, woken); late > 0 {
		t.Errorf("%d redirects to the stopped member after the others had noticed", late)
	}
	harness.Eventually(t, harness.Patience, func() bool { return count(p.All(), sleeper, woken, time.Now()) > 0 },
		"%s is not used again", sleeper.Name)
	again := time.Since(woken)
	p.End()
	c.Settle(harness.Patience, "visitors after the pause")
	f.Formed(f.Members...)
	c.Speak()
	c.Settle(harness.Patience, "visitors who spoke again")
	ends := c.Since(stopped).Ends
	for _, e := range ends {
		t.Errorf("visitor %d lost its connection to %s: %v", e.Visitor, e.Member.Name, e.Err)
	}
	t.Logf("stopped for %.1f s: the last redirect to it after %.2f s; used again %.2f s after SIGCONT; %d of 90 connections lost",
		woken.Sub(stopped).Seconds(), lastTo(answers, sleeper).Sub(stopped).Seconds(), again.Seconds(), len(ends))
}
