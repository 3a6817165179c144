// Package clustertest runs a cluster of real [members.Members] on an in-memory network, in the virtual time of a synctest bubble.
// Gossip, links, adverts and keyed calls are the product's. There are no event loops, so no clients are served or relayed.
//
//	clustertest.Run(t, seed, func(c *clustertest.Cluster) {
//		c.BeforeJoin = func(m *clustertest.Member) { m.Offer, m.Heard = ..., ... }
//		c.StartAll(5)
//		c.Chaos(30, checkInvariant)
//		c.Within(time.Minute, "all members agree", agree)
//	})
//
// A seed fixes the faults, but not the interleaving, because memberlist uses global randomness. Give test files the build
// constraint !race: Go 1.26's race detector occasionally crashes in such bubbles.
package clustertest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/testutil/memnet"
)

// A Cluster is a set of members, numbered from 1. Its methods belong to the test's goroutine.
type Cluster struct {
	T    *testing.T // of the bubble
	Net  *memnet.Network
	Rand *rand.Rand

	// These hooks are optional, and are called in this order whenever a member starts.
	Configure  func(*Member) // may change Member.Settings, such as the keys; Member.Members is still nil
	BeforeJoin func(*Member) // may set Offer, Heard and ACME
	AfterJoin  func(*Member) // may use Joined; the member has not yet advertised that it is up

	size     int
	running  map[int]*Member
	began    time.Time
	timeline []string
}

// Run calls test with an empty cluster in a new bubble, and stops all members afterwards. A failure prints the faults so far.
func Run(t *testing.T, seed uint64, test func(*Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{T: t, Net: memnet.New(seed), Rand: rand.New(rand.NewPCG(seed, 2)), running: make(map[int]*Member), began: time.Now()}
		defer func() {
			if t.Failed() {
				t.Logf("seed %d:\n%s", seed, strings.Join(c.timeline, "\n"))
			}
			for _, m := range c.Running() {
				c.Crash(m.Number)
			}
			time.Sleep(2 * time.Minute) // memberlist does not wait for its goroutines
		}()
		test(c)
	})
}

// Notef adds a line to the timeline that a failed test prints.
func (c *Cluster) Notef(format string, args ...any) {
	c.timeline = append(c.timeline, fmt.Sprintf("%8.2fs %s", time.Since(c.began).Seconds(), fmt.Sprintf(format, args...)))
}

// StartAll starts those of the members 1 to n that are not running, and waits until the cluster has converged.
func (c *Cluster) StartAll(n int) {
	c.T.Helper()
	c.size = max(c.size, n)
	for i := 1; i <= n; i++ {
		if c.running[i] == nil {
			c.Start(i)
		}
	}
	c.Within(2*time.Minute, "the cluster converges", c.Converged)
}

// Member returns the member with that number, or nil while it is down.
func (c *Cluster) Member(i int) *Member { return c.running[i] }

// Running returns the running members, by number.
func (c *Cluster) Running() []*Member {
	return slices.SortedFunc(maps.Values(c.running), func(a, b *Member) int { return a.Number - b.Number })
}

// Converged reports whether each running member knows exactly the running processes, and has a link to each.
func (c *Cluster) Converged() bool {
	for _, m := range c.running {
		if len(m.Joined.Members()) != len(c.running) {
			return false
		}
		others := m.Joined.Others()
		for _, peer := range c.running {
			isLinked := func(o cluster.Other) bool { return o.Instance == peer.Joined.Self().Instance && o.Online && o.Linked }
			if peer != m && !slices.ContainsFunc(others, isLinked) {
				return false
			}
		}
	}
	return true
}

// Within advances the clock until cond holds, and returns how long that took. It fails the test after limit.
func (c *Cluster) Within(limit time.Duration, what string, cond func() bool) time.Duration {
	c.T.Helper()
	for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		synctest.Wait()
		if cond() {
			return time.Since(began)
		}
		if time.Since(began) >= limit {
			c.T.Fatalf("not within %v: %s", limit, what)
		}
	}
}
