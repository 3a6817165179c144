//go:build linux

package operations

import (
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The back ends of a service go one after the other. Operators read it wherever they look, and no more when
// they are back.
//
//ci:must-run // what fails around a member is told
func TestBackEndAlarms(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	one, two := harness.NewServer(t, r.Network+".240", harness.TCPEcho), harness.NewServer(t, r.Network+".241", harness.TCPEcho)
	m := r.Run(0, harness.Svc("shop", "proxy", "ws", "/shop", "<connect>tcp://"+one.Addr+"</connect><connect>tcp://"+two.Addr+"</connect>", "")+
		harness.ProxyTo("/lost", "ws://nowhere.invalid:8001/"))
	visit := func() {
		if c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/shop"); err == nil {
			_ = c.SetDeadline(harness.Deadline())
			_ = c.Echo("hello")
			c.Close()
		}
	}
	m.WantAlarm(t, "back_end_down", "proxy /lost", "its host name has no address", "add the name to DNS", m.Name+".xml:")

	one.Stop()
	visit()
	took := m.WantAlarm(t, "back_end_down", "one of 2 backends of service shop is down", one.Addr, "connection refused", "start it", m.Name+".xml:")
	t.Logf("one of two back ends: alarm after %v", took)
	if said := m.Says("services"); !strings.Contains(said, "impaired") || !strings.Contains(said, one.Addr+" is down") {
		t.Errorf("kzfast services says\n%s", said)
	}
	two.Stop()
	visit()
	t.Logf("both back ends: told after %v", m.WantAlarm(t, "back_end_down", "2 of 2 backends of service shop", "rejected"))
	if said := m.Says("services", "shop"); !strings.Contains(said, "failing") {
		t.Errorf("kzfast services says\n%s", said)
	}
	if said := m.Says("doctor"); !strings.Contains(said, "2 of 2 backends of service shop") {
		t.Errorf("kzfast doctor says\n%s", said)
	}
	one.Start()
	two.Start()
	harness.Eventually(t, harness.Patience, func() bool {
		for _, a := range m.Alarms(t) {
			if strings.Contains(a.Text, "service shop") {
				return false
			}
		}
		return true
	}, "the back ends work again, and the alarm stays")
}

// A member whose process is stopped is paused, as 'kzfast healthcheck' says there, and not dead.
//
//ci:must-run
func TestPausedMemberAlarm(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	f.Start()
	sleeper, m := f.Members[0], f.Members[1]
	sleeper.Signal(syscall.SIGSTOP)
	t.Logf("told after %v", m.WantAlarm(t, "member_paused", sleeper.Name, "kill -CONT"))
	if said := m.Says("members"); !strings.Contains(said, "paused") {
		t.Errorf("kzfast members says\n%s", said)
	}
	sleeper.Signal(syscall.SIGCONT)
	m.WantNoAlarm(t, "member_paused")
}
