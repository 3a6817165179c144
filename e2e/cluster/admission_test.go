//go:build linux

package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// These tests show who joins a cluster without a key, whose members are on different hosts of a private network.

// kzfastFile makes the harness's KAAZING files count as kzfast files.
const kzfastFile = "KZFAST_DEFAULTS=1.5"

const admissionRemedy = "kzfast keys --make FILE"

func newKeylessFleet(t *testing.T, members int, d harness.Discovery, env ...string) *harness.Fleet {
	t.Helper()
	return harness.NewFleet(t, harness.FleetSpec{Members: members, Discovery: d, Lab: harness.NewLab(t, members), Env: append(env, "GOMAXPROCS=1")})
}

// hasAlarm reports whether m has raised an alarm that names other and the remedy.
func hasAlarm(m *harness.Member, name string, other *harness.Member) bool {
	var c api.Cluster
	(&harness.Operator{Client: m.AdminSocket(), T: m.F.T, Base: "http://member/api/v1/"}).Request("GET cluster", &c)
	return slices.ContainsFunc(c.Alarms, func(a api.Alarm) bool {
		return a.Name == name && strings.Contains(a.Text, other.IP) && strings.Contains(a.Remedy, admissionRemedy)
	})
}

// wantReport waits until m names other and the remedy in its log and in an alarm. The deadline is far below the minute
// after which a missing seed raises an alarm.
func wantReport(t *testing.T, m *harness.Member, message, alarm string, other *harness.Member) {
	t.Helper()
	isReport := func(line string) bool {
		return strings.Contains(line, message) && strings.Contains(line, other.IP) && strings.Contains(line, admissionRemedy)
	}
	harness.Eventually(t, 20*time.Second, func() bool {
		return slices.ContainsFunc(strings.Split(m.Text(m.Began), "\n"), isReport) && hasAlarm(m, alarm, other)
	}, "%s does not report %s with the remedy, in the line %q and the alarm %s", m.Name, other.Name, message, alarm)
}

func TestKeylessKaazingMembersFindEachOther(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		members   int
		discovery harness.Discovery
	}{
		"by multicast":         {2, harness.Multicast},
		"each lists one other": {3, harness.Chain},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newKeylessFleet(t, c.members, c.discovery)
			for _, m := range f.Members {
				m.Start()
			}
			f.Formed(f.Members...)
		})
	}
}

func TestUnlistedHostGetsNoClients(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		listed int // members that list each other; the last host of the fleet is unlisted
		env    []string
	}{
		"kzfast file":                         {2, []string{kzfastFile}},
		"kzfast file that lists only itself":  {1, []string{kzfastFile}},
		"KAAZING file that lists only itself": {1, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newKeylessFleet(t, c.listed+1, harness.Chain, c.env...)
			listed, stranger := f.Members[:c.listed], f.Members[c.listed]
			var ids []string
			for _, m := range listed {
				ids = append(ids, m.ID())
			}
			for _, m := range f.Members {
				m.Conf.Cluster.Connects = ids
				m.Start()
			}
			for _, m := range listed {
				wantReport(t, m, "member left out", "member_left_out", stranger)
				wantReport(t, stranger, "member not joined", "member_not_admitted", m)
			}
			f.Formed(listed...)
			if n := f.Strangers(f.Spec.Lab.Inside(0), listed[0], listed, 40); n > 0 {
				t.Errorf("%d of 40 clients were sent to the unlisted host", n)
			}

			for _, m := range listed { // the remedy
				m.Conf.Cluster.Connects = append(slices.Clone(ids), stranger.ID())
				m.Terminate()
				m.Start()
			}
			f.Formed(f.Members...)
			harness.Eventually(t, harness.Patience, func() bool { return !hasAlarm(stranger, "member_not_admitted", listed[0]) }, "the alarm outlasts its cause")
		})
	}
}

func TestKeylessKzfastMembersIgnoreMulticastFromOtherHosts(t *testing.T) {
	t.Parallel()
	f := newKeylessFleet(t, 2, harness.Multicast, kzfastFile)
	for _, m := range f.Members {
		m.Start()
	}
	for i, m := range f.Members {
		wantReport(t, m, "member left out", "member_left_out", f.Members[1-i])
		f.Formed(m)
	}
}

func TestKeylessMembersOnOneHostNeedNoList(t *testing.T) {
	t.Parallel()
	f := newKeylessFleet(t, 2, harness.Chain, kzfastFile)
	lab, first, second := f.Spec.Lab, f.Members[0], f.Members[1]
	lab.IP(1, "addr", "flush", "dev", "eth0")
	lab.IP(0, "addr", "add", second.IP+"/24", "dev", "eth0")
	first.Conf.Cluster.Connects = []string{first.ID()}
	first.Start()
	f.Members = []*harness.Member{second, first} // a member starts on the host with its index
	second.Start()
	f.Formed(first, second)
}

func writeConfig(t *testing.T, m *harness.Member) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(m.F.Dir, m.Name+".xml"), []byte(m.Conf.String()), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Each member lists one other, which 1.9.0 accepts.
func TestUpgradeDoesNotSplitKeylessCluster(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	f := newKeylessFleet(t, 3, harness.Chain, kzfastFile)
	for _, m := range f.Members {
		m.Install(old)
		m.Start()
	}
	f.Formed(f.Members...)
	m, unlisted := f.Members[0], f.Members[1]
	client, err := harness.Open(f.Spec.Lab.Inside(0), m.Addr(), m.URI())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	departures := unlisted.Events(t, "cluster.member_down")
	wantIntact := func(when string) {
		t.Helper()
		if err := client.Echo(when); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if err := f.Named(f.Spec.Lab.Inside(0), m, f.Members); err != nil {
			t.Errorf("%s: %v", when, err)
		}
		if n := unlisted.Events(t, "cluster.member_down"); n != departures {
			t.Errorf("%s: %s has lost a member", when, unlisted.Name)
		}
	}
	wantRefusal := func(when, text string) {
		t.Helper()
		for _, want := range []string{"the cluster would split", m.Name + ".xml:", unlisted.ID(), admissionRemedy} {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in:\n%s", when, want, text)
			}
		}
		wantIntact(when)
	}

	out, err := m.Try("upgrade", now, "--watch", "10ms")
	if err == nil {
		t.Fatalf("the upgrade was not refused:\n%s", out)
	}
	wantRefusal("after the refused upgrade", out)

	chain := m.Conf.Cluster.Connects
	m.Conf.Cluster.Connects = append(slices.Clone(chain), unlisted.ID())
	writeConfig(t, m)
	m.Upgrade(old, now)
	wantIntact("after the upgrade with the remedy")

	m.Conf.Cluster.Connects = chain
	writeConfig(t, m)
	at := m.Mark()
	m.Signal(syscall.SIGHUP)
	m.WaitFor("restart this member", at, harness.Patience)
	wantRefusal("after the refused reload", m.Text(at))
}
