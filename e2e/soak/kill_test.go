//go:build linux

package soak

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// drillKill has 15,000 clients, kill -9 of one member of three. First they are
// ordinary ones at the public address, then those that follow redirects.
//
// The clients come back in one instant, so most of their way is waiting for the
// CPU. Two figures tell how much: a rehearsal before each kill, in which as many
// clients hang up and return while all members live, and the CPU time itself.
func drillKill(t *testing.T, r *report) {
	for _, kind := range []struct {
		name    string
		options load.SwarmOptions
		back    time.Duration
	}{
		{"ordinary", load.SwarmOptions{Ordinary: true}, time.Second},
		{"following", load.SwarmOptions{}, 1500 * time.Millisecond},
	} {
		r.part(t, kind.name, func(t *testing.T) {
			all, calm := r.kill(t, harness.FleetSpec{}, kind.options)
			r.goal(kind.name+" clients back after each saw it, the slowest", all.worst() <= kind.back, harness.Seconds(all.worst()), harness.Seconds(kind.back))
			r.fact("the same without a loss: clients hang up and return", harness.Seconds(calm))
			r.fact("the least it can take here: its CPU time on all CPUs", harness.Seconds(all.least()))
			if kind.options.Ordinary {
				r.fact("tunnels in use when the member was killed, worst run", harness.Itoa(all.most(func(w harness.Storm) int { return w.Tunnels })))
			} else {
				r.goal("redirects to the dead member, worst run", all.most(harness.Storm.Redirects) <= 20, harness.Itoa(all.most(harness.Storm.Redirects)), "20")
			}
			r.none(all)
		})
	}
}

// drillKillTLS is the same over TLS. A client is served by the member that it reaches, where it
// resumes its session, so it needs one handshake. The handshakes cost the clients as much as the
// members, and they have one thread: its CPU time is a bound too.
func drillKillTLS(t *testing.T, r *report) {
	all, calm := r.kill(t, harness.FleetSpec{Shared: true, TLS: true, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}},
		load.SwarmOptions{DoorTime: harness.Patience, MemberTime: harness.Patience})
	var bound time.Duration
	for _, w := range all {
		bound = max(bound, w.Clients)
	}
	bound = max(bound, all.least())
	r.goal("back after each saw it, the slowest", all.worst() <= bound*3/2, harness.Seconds(all.worst()), "1.5 x bound")
	r.goal("back after each saw it, the slowest, on this machine", all.worst() <= 3*time.Second, harness.Seconds(all.worst()), "3.00 s")
	r.fact("the bound: CPU time of its handshakes, clients on one thread", harness.Seconds(bound))
	r.fact("the same without a loss: clients hang up and return", harness.Seconds(calm))
	orphans := float64(all.sum(func(w harness.Storm) int { return w.Orphans }))
	each := float64(all.sum(harness.Storm.Handshakes)) / orphans
	r.goal("TLS handshakes for each client", each <= 1.1, fmt.Sprintf("%.2f", each), "1.1")
	share := float64(all.sum(func(w harness.Storm) int { return min(w.Resumed, w.Orphans) })) / orphans
	r.goal("clients whose TLS session another member resumed", share >= 0.9, fmt.Sprintf("%.0f %%", 100*share), "90 %")
	r.none(all)
}

// kill kills a member, some times over. calm is how long the clients of one take to hang up
// and return while all members live.
func (r *report) kill(t *testing.T, spec harness.FleetSpec, o load.SwarmOptions) (all storms, calm time.Duration) {
	o.Clients, o.Cookies = size(15000), true
	for i := range rounds(5) {
		f := harness.NewFleet(t, spec)
		f.Start()
		s := f.NewSwarm(o)
		rehearsal := s.Rehearse(f.Members[0])
		victim, tunnels := f.Members[1], 0
		if o.Ordinary {
			s.ComeAgain()
			tunnels = f.Tunnels()
		}
		w := s.Lose(victim, func() { victim.Signal(syscall.SIGKILL) })
		w.Tunnels = tunnels
		s.End()
		r.say("run %d: %v; rehearsal %s", i+1, w, harness.Seconds(rehearsal))
		all, calm = append(all, w), max(calm, rehearsal)
	}
	return all, calm
}
