//go:build linux

package compatibility

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A cluster of the latest release on public addresses, without a key, starts again from the same files. It takes nobody
// whom they do not name, and says so.
func TestReleasesOnPublicAddresses(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	f := harness.NewFleet(t, harness.FleetSpec{Members: 3, Lab: harness.NewLabAt(t, 3, "203.0.113", 1), Env: []string{"GOMAXPROCS=1"}})
	named, other := f.Members[:2], f.Members[2]
	for i, m := range named {
		m.Conf.Cluster.Connects = []string{named[1-i].ID()}
	}
	for _, program := range []string{old, harness.Kzfast(t)} {
		for _, m := range named {
			m.Program = program
			m.Start()
		}
		f.Formed(named...)
		if program == old {
			for _, m := range named {
				m.Terminate()
			}
		}
	}
	at, before := named[0].Mark(), named[1].Events(t, "cluster.member_")
	named[0].Signal(syscall.SIGHUP)
	named[0].WaitFor("reloaded in ", at, harness.Patience)

	other.Start()
	other.WaitFor("not joined", other.Began, harness.Patience)
	for _, m := range named {
		if text := m.Text(m.Began); !strings.Contains(text, "[KZ-18] warning") || !strings.Contains(text, "kzfast keys --make FILE") {
			t.Errorf("%s does not name the remedy at its start:\n%s", m.Name, text)
		}
		harness.Eventually(t, harness.Patience, func() bool {
			var c api.Cluster
			(&harness.Operator{Client: m.AdminSocket(), T: t, Base: "http://member/api/v1/"}).Request("GET cluster", &c)
			return len(c.Members) == 2 && slices.ContainsFunc(c.Alarms, func(a api.Alarm) bool { return a.Name == "member_left_out" && strings.Contains(a.Text, other.IP) })
		}, "%s raises no alarm for the member that it leaves out", m.Name)
	}
	f.Formed(named...)
	f.Formed(other)
	if n := named[1].Events(t, "cluster.member_"); n != before {
		t.Errorf("%s has %d events of members, and had %d before a reload", named[1].Name, n, before)
	}
}
