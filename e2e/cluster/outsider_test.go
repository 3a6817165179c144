//go:build linux

package cluster

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// A misbehavior is one visit that makes the healthy member illness.Ill look ill.
type misbehavior func(c *illness.Cluster, turn int) error

// An outsider with several addresses can get a quiet, healthy member avoided. That is harmless, because clients with affinity still go there.
//
//ci:slow
func TestOutsiderCostsNobodyItsAffinity(t *testing.T) {
	t.Parallel()
	var running sync.WaitGroup // the cases mostly wait, so they run at once
	for name, misbehave := range map[string]misbehavior{
		"fails":             func(c *illness.Cluster, _ int) error { return c.FailAtIllMember() },
		"ignores-redirects": func(c *illness.Cluster, turn int) error { return c.IgnoreRedirectToIllMember(turn % illness.Members) },
	} {
		running.Go(func() { t.Run(name, func(t *testing.T) { testOutsider(t, misbehave) }) })
	}
	running.Wait()
}

// testOutsider lets the outsider use the addresses of the other clients. It needs several, because an address whose redirect
// has not arrived is sent elsewhere.
func testOutsider(t *testing.T, misbehave misbehavior) {
	const groupSize = 4 * illness.Members
	c := illness.StartCluster(t, illness.Options{})
	c.ClientIPs = c.ClientIPs[:2*groupSize]
	bystanders := c.NewRegulars(0, groupSize)
	regulars := slices.Concat(c.NewRegulars(illness.Ill, groupSize), bystanders)
	misbehaveUntilAvoided(t, c, misbehave, bystanders[:1])

	// The second return shows a cookie from the time of the verdict.
	for _, nth := range []string{"first", "second"} {
		if failed := regulars.Return().Failed(); failed.Some > 0 {
			t.Errorf("%v of the clients with affinity fail at their %s return", failed, nth)
		}
		if moved := regulars.Moved(); moved.Some > 0 {
			t.Errorf("%v of the clients have lost their affinity by their %s return", moved, nth)
		}
	}
	harness.Eventually(t, harness.Patience/2, func() bool { return c.Avoiding() == 0 }, "their successes do not end the verdict")
}

// misbehaveUntilAvoided also has controls visit their own member, whose successes the verdict needs.
func misbehaveUntilAvoided(t *testing.T, c *illness.Cluster, misbehave misbehavior, controls illness.Regulars) {
	t.Helper()
	const visitsPerPoll = 2 * illness.Members
	tick := time.NewTicker(time.Second / illRate)
	defer tick.Stop()
	harness.Eventually(t, harness.Patience, func() bool {
		for turn := range visitsPerPoll {
			if err := misbehave(c, turn); err != nil {
				t.Fatal(err)
			}
			<-tick.C
		}
		controls.Return()
		return c.Avoiding() == illness.Members
	}, "the outsider does not get the member avoided, so the test shows nothing")
}
