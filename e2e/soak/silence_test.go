//go:build linux

package soak

import (
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// A watcher says how clients find out about a silent member by themselves:
// they send a message each beat and take their member for lost when the answer
// has not come by the next.
type watcher struct {
	name    string
	options load.SwarmOptions
}

// watchers are the clients of the drills here. Most notice when the death is
// known to the balancers. Quick ones ask twice before; only a cookie can tell then
// that the first time was in vain.
func watchers() []watcher {
	usual := load.SwarmOptions{Clients: size(15000), Beat: 2 * time.Second, DoorTime: 500 * time.Millisecond, MemberTime: time.Second}
	cookies := usual
	cookies.Cookies = true
	const moment = 300 * time.Millisecond
	quick := load.SwarmOptions{Clients: size(3000), Cookies: true, Beat: moment, DoorTime: moment, MemberTime: moment}
	return []watcher{{"with cookies", cookies}, {"without cookies", usual}, {"quick, with cookies", quick}}
}

// drillCut: the cable of one member is pulled; no packet
// comes or goes, and nobody is told.
func drillCut(t *testing.T, r *report) {
	r.silence(t, func(t *testing.T) (*harness.Fleet, func()) {
		l := harness.NewLab(t, 4)
		f := harness.NewFleet(t, harness.FleetSpec{Lab: l})
		f.Start()
		l.Move(3)
		return f, func() { l.Pull(1) }
	})
}

// drillStop: a member is stopped; its kernel goes on accepting
// connections that nobody answers.
func drillStop(t *testing.T, r *report) {
	r.silence(t, func(t *testing.T) (*harness.Fleet, func()) {
		f := harness.NewFleet(t, harness.FleetSpec{})
		f.Start()
		return f, func() { f.Members[1].Signal(syscall.SIGSTOP) }
	})
}

// silence has each kind of client live through the silence of the second
// member. build answers a fleet and what silences the member.
func (r *report) silence(t *testing.T, build func(t *testing.T) (*harness.Fleet, func())) {
	var all storms
	for _, w := range watchers() {
		r.part(t, w.name, func(t *testing.T) {
			f, fn := build(t)
			s := f.NewSwarm(w.options)
			one := s.Lose(f.Members[1], fn)
			s.End()
			r.say("%s: %v", w.name, one)
			worst := one.Back.At(1)
			r.goal("back after each noticed, "+w.name, worst <= 2*time.Second, harness.Seconds(worst), "2 s")
			all = append(all, one)
		})
	}
	r.fact("redirects to the lost member, most of the three", harness.Itoa(all.most(harness.Storm.Redirects)))
	r.none(all)
}
