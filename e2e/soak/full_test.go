//go:build linux

package soak

import (
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
)

// drillNearFull is drillKill near the limit: the two survivors have places for 8,000
// clients, and there are 7,940.
func drillNearFull(t *testing.T, r *report) {
	var all storms
	for i := range rounds(3) {
		room := harness.Setting{Name: "kz:maximum.connections", Text: harness.Itoa(size(4000))}
		f := harness.NewFleet(t, harness.FleetSpec{Gateway: []harness.Setting{room}})
		f.Start()
		s := f.NewSwarm(load.SwarmOptions{Clients: size(7940), Cookies: true})
		victim := f.Members[1]
		w := s.Lose(victim, func() { victim.Signal(syscall.SIGKILL) })
		s.End()
		r.say("run %d: %v", i+1, w)
		all = append(all, w)
	}
	r.goal("back after each saw it, the slowest", all.worst() <= 5*time.Second, harness.Seconds(all.worst()), "5 s")
	r.none(all)
}

// drillTrapped is for members that live and take no clients: those that hold
// the cookie of one must get in elsewhere.
func drillTrapped(t *testing.T, r *report) {
	r.part(t, "full", func(t *testing.T) {
		f := harness.NewFleet(t, harness.FleetSpec{})
		victim := f.Members[1]
		victim.Conf.Gateway = []harness.Setting{{Name: "kz:maximum.connections", Text: harness.Itoa(size(1000))}}
		f.Start()
		r.trapped("member full", f, func() { f.Fill(victim) })
	})
	r.part(t, "refused", func(t *testing.T) {
		l := harness.NewLab(t, 4)
		f := harness.NewFleet(t, harness.FleetSpec{Lab: l})
		f.Start()
		l.Move(3)
		r.trapped("client port refused", f, func() { l.Refuse(1, f.Port) })
	})
}

// trapped lets the clients of the second member hang up, has fn close it to
// clients, and watches them return with its cookie.
func (r *report) trapped(kind string, f *harness.Fleet, fn func()) {
	f.T.Helper()
	victim := f.Members[1]
	s := f.NewSwarm(load.SwarmOptions{Clients: size(900), Cookies: true, DoorTime: time.Second, MemberTime: time.Second})
	defer s.End()
	leavers := s.Leave(victim.Addr())
	fn()
	returned := time.Now()
	if err := s.Return(); err != nil {
		f.T.Fatal(err)
	}
	s.Serve(20*time.Second, func() bool { return s.Inside() == s.N })
	var out, most int
	var took harness.Spread
	for _, t := range load.Trips(s.Steps()) {
		most = max(most, len(t.Sent))
		if t.To == "" {
			out++
		} else {
			took = append(took, t.Lost.Add(t.Took).Sub(returned))
		}
	}
	r.say("%s: %d clients with its cookie return: %d not in after 20 s, at most %d redirects for one, the others in %v", kind, leavers, out, most, took)
	r.goal(kind+": clients with its cookie not in after 20 s", out == 0 && leavers > 0, harness.Itoa(out)+" of "+harness.Itoa(leavers), "0")
	r.goal(kind+": redirects until a client was in, the most", most <= 2, harness.Itoa(most), "2")
}
