//go:build linux

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// A cluster goes on as the new release and back as the old one, member by member. Its clients
// notice nothing.
func TestReleasesUpgrade(t *testing.T) {
	t.Parallel()
	const clients = 150
	old, now := latest.program(t), kzfast(t)
	f := newFleet(t, fleetSpec{Shared: true, Cluster: []setting{{"kz:key-file", clusterKey(t)}}})
	for _, m := range f.members {
		m.install(old)
	}
	f.start()
	u := f.newTalkers(clients, 200*time.Millisecond)
	for _, way := range []struct{ name, from, to string }{
		{"to the new release", old, now},
		{"back to the old one", now, old},
	} {
		for _, m := range f.members {
			before := u.on(m)
			m.upgrade(way.from, way.to)
			u.hear()
			if l := u.look(); l.gaps()+l.moved > 0 || u.on(m) != before || u.inside() != clients {
				t.Errorf("%s, %s: %d clients, were %d: %v", m.name, way.name, u.on(m), before, l)
			} else {
				t.Logf("%s, %s: %v", m.name, way.name, l)
			}
			f.seeOneAnother()
		}
	}
}

// So do clients of every kind.
func TestReleasesUpgradeEveryClient(t *testing.T) {
	t.Parallel()
	besideEach(t, upgradeEveryClient)
}

func upgradeEveryClient(t *testing.T, old string) {
	now := kzfast(t)
	r := newRig(t, 2)
	m := r.members[0]
	m.install(old)
	r.members[1].program = old
	c := newMedley(t, r)
	c.through(func() { m.upgrade(old, now) })
	c.through(func() { m.upgrade(now, old) })
	c.end()
}

// install gives a member a copy of a program, which an upgrade can replace.
func (m *member) install(program string) {
	m.f.t.Helper()
	m.program = filepath.Join(testFolder(m.f.t), "kzfast")
	output(m.f.t, exec.Command("cp", program, m.program))
}

// upgrade has a member go on as another program, by the command of the one that it runs.
func (m *member) upgrade(from, to string) {
	m.f.t.Helper()
	m.operate(from, "upgrade", to, "--watch", "10ms")
}
