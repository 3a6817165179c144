//go:build linux

package cluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// TestDrainMovesClientsInOrder: SIGTERM withdraws the
// member, closes its clients with 1001, and none of them is ever sent to a
// member that does not take it.
func TestDrainMovesClientsInOrder(t *testing.T) {
	t.Parallel()
	const visitors = 300
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	c := harness.NewCrowd(t, f, visitors)
	leaver := f.Members[1]
	movers := c.By()[leaver]
	p := f.Watch(10*time.Millisecond, f.But(leaver)...)
	harness.Eventually(t, harness.Patience, func() bool { return count(p.All(), leaver, time.Time{}, time.Now()) > 5 },
		"the probe sees no redirect to %s", leaver.Name)

	asked := time.Now()
	leaver.Terminate()
	took := time.Since(asked)
	c.Settle(harness.Patience, "visitors after the drain")
	c.Speak()
	c.Settle(harness.Patience, "visitors who spoke again")
	f.Formed(f.But(leaver)...)
	noticed := p.More(100)
	p.End()

	l := c.Since(asked)
	for _, e := range l.Ends {
		var end *harness.Closed
		if e.Member != leaver || !errors.As(e.Err, &end) || end.Code != 1001 {
			t.Errorf("visitor %d on %s ended with %v; want only those of %s, with 1001", e.Visitor, e.Member.Name, e.Err, leaver.Name)
		}
	}
	if len(l.Ends) != movers || movers == 0 {
		t.Errorf("%d connections ended, %d were on %s", len(l.Ends), movers, leaver.Name)
	}
	for _, e := range l.Failed {
		t.Errorf("an attempt failed %v after SIGTERM: %v", e.At.Sub(asked), e.Err)
	}
	if late := count(p.All(), leaver, noticed, time.Now()); late > 0 {
		t.Errorf("%d redirects to a member that has left", late)
	}
	var back harness.Spread
	for _, e := range l.Entered {
		back = append(back, e.At.Sub(asked))
	}
	text := leaver.Text(leaver.Began)
	harness.InOrder(t, text, "Stopping server", "Stopping services", "Cluster member "+leaver.ID()+": service echo unbound", "Stopped services",
		"Member Removed", "Current cluster members:", "Stopped server successfully")
	for _, m := range f.But(leaver) {
		harness.InOrder(t, m.Text(0), "Cluster member "+leaver.ID()+" is draining", "Cluster member "+leaver.ID()+" has gone down", "Member Removed")
		f.Targets(m.Addr(), f.But(leaver)...)
	}
	t.Logf("SIGTERM: exit 0 after %.2f s; %d clients got 1001 and were back %v; the last redirect to it after %.3f s; failed redirects %d",
		took.Seconds(), movers, back, max(0, lastTo(p.All(), leaver).Sub(asked).Seconds()), len(l.Lost()))
}

// TestDrainMovesOurClients drains a member by command, then stops another one: clients of this
// project are asked to move, and none of them is without a connection or an answer.
//
//ci:slow
func TestDrainMovesOurClients(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	const clients, inNode = 60, 20
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	u := f.NewTalkers(clients, 100*time.Millisecond)
	argv := []string{harness.Installed(t, "node", "nodejs"), harness.Absolute(t, "node/talk.js"), f.URI(), harness.Itoa(inNode)}
	for _, m := range f.Members {
		argv = append(argv, m.IP)
	}
	node := harness.Start(t, f.Dir, "clients", nil, argv...)
	node.WaitFor("all inside", 0, harness.Patience)

	for i, leave := range []func(*harness.Member){
		func(m *harness.Member) { m.Command("drain", "--wait") },
		(*harness.Member).Terminate,
	} {
		m := f.Members[i]
		before := u.On(m)
		leave(m)
		l := u.Look()
		if u.On(m) != 0 || u.Inside() != clients || before == 0 || l.Moved != before || l.Gaps() > 0 {
			t.Errorf("%s%s had %d clients and has %d: %v", integrity.MarkIf(l.HasWrongAnswers()), m.Name, before, u.On(m), l)
		}
		t.Logf("%s: %v", m.Name, l)
	}
	if _, text, _ := strings.Cut(node.Text(0), "all inside"); strings.Contains(text, "fault") || !strings.Contains(text, "moved to") {
		t.Errorf("the clients in Node say:\n%s", text)
	}
}

// TestRollingRestart restarts every member in turn: each client is told to move, and no attempt fails.
func TestRollingRestart(t *testing.T) {
	t.Parallel()
	const visitors = 150
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	c := harness.NewCrowd(t, f, visitors)
	began := time.Now()
	for _, m := range f.Members {
		m.Terminate()
		m.Start()
		f.Formed(f.Members...)
		c.Settle(harness.Patience, "visitors after the restart of "+m.Name)
	}
	took := time.Since(began)
	c.Speak()
	c.Settle(harness.Patience, "visitors who spoke again")
	l := c.Since(began)
	for _, e := range l.Failed {
		t.Errorf("an attempt failed %.3f s after the beginning: %v", e.At.Sub(began).Seconds(), e.Err)
	}
	moves := make(map[int]int)
	for _, e := range l.Ends {
		var end *harness.Closed
		if !errors.As(e.Err, &end) || end.Code != 1001 {
			t.Errorf("visitor %d on %s ended with %v, want 1001", e.Visitor, e.Member.Name, e.Err)
		}
		moves[e.Visitor]++
	}
	most, worst := 0, 0
	for _, n := range c.By() {
		most = max(most, n)
	}
	for _, n := range moves {
		worst = max(worst, n)
	}
	t.Logf("three members restarted in %.1f s: failed reconnects %d, %d moves, at most %d of one client, max/mean %.2f",
		took.Seconds(), len(l.Failed), len(l.Ends), worst, float64(most)*3/visitors)
}

// TestQuickRestart kills a member with clients on it and starts it again on
// the same address at once, three times.
func TestQuickRestart(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Env: []string{"GOMAXPROCS=1"}})
	f.Start()
	c := harness.NewCrowd(t, f, 60)
	m := f.Members[2]
	var took harness.Spread
	for range 3 {
		began := time.Now()
		m.Kill()
		m.Start()
		f.Formed(f.Members...)
		took = append(took, time.Since(began))
		f.Reach(f.Members...)
		c.Settle(harness.Patience, "visitors after the restart")
	}
	for _, o := range f.But(m) {
		f.Targets(o.Addr(), f.Members...)
		if text := o.Text(0); strings.Contains(text, "member conflict") {
			t.Errorf("%s took the returned member for another", o.Name)
		}
	}
	t.Logf("kill -9 and start on the same address, three times: whole again %v after the kill", took)
}
