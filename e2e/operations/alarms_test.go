//go:build linux

package operations

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// What is well raises no alarm: neither mishaps of every day nor a reload that goes round.
func TestWellIsQuiet(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 2)
	r.Settings = "<kz:key-file>" + harness.ClusterKey(t) + "</kz:key-file>"
	back, spare := harness.NewServer(t, r.Network+".240", harness.TCPEcho), harness.NewServer(t, r.Network+".241", harness.TCPEcho)
	services := `<service><name>balancer</name><accept>ws://{balancer}/echo</accept><type>balancer</type><accept-options><ws.bind>{ip}:{port}</ws.bind></accept-options></service>` +
		harness.Svc("echo", "echo", "ws", "/echo", "<balance>ws://{balancer}/echo</balance>", "") + harness.ProxyTo("/p", "tcp://"+back.Addr) + harness.ProxyTo("/idle", "tcp://"+spare.Addr)
	r.RunCluster(services)
	m := r.Members[0]
	visit := func(path string) error {
		c, err := harness.Open(harness.Plain, m.Addr(), "ws://"+m.Addr()+path)
		if err != nil {
			return err
		}
		defer c.Close()
		_ = c.SetDeadline(harness.Deadline())
		return c.Echo("hello")
	}
	if err := visit("/p"); err != nil {
		t.Fatal(err)
	}

	// A client's connection is reset, a stranger's page is refused, and the back end refuses one client.
	client, err := harness.Open(func(addr string) (net.Conn, error) {
		c, err := harness.Plain(addr)
		if err == nil {
			err = c.(*net.TCPConn).SetLinger(0)
		}
		return c, err
	}, m.Addr(), m.URI())
	if err != nil {
		t.Fatal(err)
	}
	client.Close()
	if _, reply, err := harness.Knock(harness.Plain, m.Addr(), m.URI(), "Origin: http://stranger.example.org"); err != nil || reply.Status != 403 {
		t.Fatalf("a stranger's page: %+v, %v", reply, err)
	}
	if said := m.Says("refusals"); !strings.Contains(said, "(page of http://stranger.example.org)") || !strings.Contains(said, "<allow-origin>http://stranger.example.org:80</allow-origin>") {
		t.Errorf("kzfast refusals says\n%s", said)
	}
	back.Stop()
	refused := visit("/p")
	back.Start()
	if refused == nil {
		t.Error("the back end has refused nobody")
	}
	if err := visit("/p"); err != nil {
		t.Fatal(err)
	}

	// All members get other settings, one after the other.
	for _, m := range r.Members {
		file := filepath.Join(r.Dir, m.Name+".xml")
		text := strings.Replace(string(harness.ReadFile(t, file)), "<type>echo</type>", "<type>echo</type>"+harness.Options("ws.inactivity.timeout", "5 min"), 1)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if said := m.Says("reload", "--member", "all"); strings.Count(said, "reloaded in") != 2 {
		t.Fatalf("reload: %s", said)
	}

	over := time.Now().Add(75 * time.Second)
	harness.Eventually(t, 2*time.Minute, func() bool { time.Sleep(time.Second); return time.Now().After(over) }, "the time does not pass")
	var events struct {
		Items []struct{ Kind, Alarm, Text string }
	}
	(&harness.Operator{Client: m.AdminSocket(), T: t, Base: "http://member/api/v1/"}).Request("GET events", &events)
	for _, e := range events.Items {
		// A machine that is busy with other tests may keep members from answering each other.
		if e.Kind == "alarm.raised" && !strings.Contains("gossip_slow record_late member_failed member_paused last_member balancer_empty", e.Alarm) {
			t.Errorf("%s: %s", e.Alarm, e.Text)
		}
	}
	if len(events.Items) == 0 {
		t.Error("no events")
	}
}

// The back ends of a service go one after the other. Operators read it wherever they look, and no more when
// they are back.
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
