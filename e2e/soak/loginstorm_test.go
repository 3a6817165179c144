//go:build linux

package soak

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// drillLogin compares clients that have to log in with others.
func drillLogin(t *testing.T, r *report) {
	var worst, calm time.Duration
	var asked int64
	orphans := 0
	for range rounds(3) {
		w, n := scenario.LoginStorm(t, size(5000), "enabled")
		r.say("with logins: %v; the server was asked %d times", w, n)
		worst, asked, orphans = max(worst, w.Back.At(1)), asked+n, orphans+w.Orphans
		f := harness.NewFleet(t, harness.FleetSpec{Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
		f.Start()
		s := f.NewSwarm(load.SwarmOptions{Clients: size(5000), Ordinary: true, Cookies: true})
		w = s.Lose(f.Members[1], func() { f.Members[1].Signal(syscall.SIGKILL) })
		s.End()
		r.say("without: %v", w)
		calm = max(calm, w.Back.At(1))
	}
	r.goal("clients back after each saw it, the slowest", worst <= calm*5/4, harness.Seconds(worst), harness.Seconds(calm)+" (without logins) + 25 %")
	r.goal(fmt.Sprintf("of %d clients that came back, asked for at the server meanwhile", orphans), asked <= int64(orphans/100), harness.Itoa(int(asked)), "1 %")
}
