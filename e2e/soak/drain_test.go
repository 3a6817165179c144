//go:build linux

package soak

import (
	"fmt"
	"runtime/debug"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// drillDrain is planned work on a host: its clients move away, it is started again, and the
// others give it its share back.
func drillDrain(t *testing.T, r *report) {
	before := debug.SetGCPercent(400)
	t.Cleanup(func() { debug.SetGCPercent(before) })
	f := harness.NewFleet(t, harness.FleetSpec{Gateway: []harness.Setting{{Name: "kz:rebalance.rate", Text: "50"}}})
	f.Start()
	clients := size(6000)
	u := f.NewTalkers(clients, 4*time.Second)
	time.Sleep(harness.Settled)
	r.say("%d clients, max/mean %.2f: %v", clients, u.Unevenness(), u.Look())

	m := f.Members[1]
	there, began := u.On(m), time.Now()
	m.Command("drain", "--wait", "--deadline", "1m")
	took := time.Since(began)
	away := u.Look()
	r.say("%d clients left %s in %.1f s: %v", there, m.Name, took.Seconds(), away)
	r.goal("drain: clients that did not move", away.Moved >= there && u.On(m) == 0, harness.Itoa(u.On(m)), fmt.Sprint("0 of ", there))
	r.goal("drain: clients without a connection, failed reconnects, lost or doubled answers", away.Gaps() == 0, harness.Itoa(away.Gaps()), "0")
	r.fact("drain: the slowest answer; the machine held the clients up for", harness.Seconds(away.Longest)+"; "+harness.Seconds(away.Late))

	m.Terminate()
	m.Start()
	f.Formed(f.Members...)
	began = time.Now()
	even := harness.Holds(2*time.Minute, func() bool { return u.Unevenness() <= 1.15 })
	took = time.Since(began)
	back := u.Look()
	r.say("max/mean %.2f %.1f s after the start: %v", u.Unevenness(), took.Seconds(), back)
	r.goal("max/mean of the members after a restart", even, fmt.Sprintf("%.2f after %s", u.Unevenness(), harness.Seconds(took)), "1.15 within 120 s")
	r.goal("share given back: clients without a connection, failed reconnects, lost or doubled answers", back.Gaps() == 0, harness.Itoa(back.Gaps()), "0")
	r.fact("share given back: the same", harness.Seconds(back.Longest)+"; "+harness.Seconds(back.Late))
}
