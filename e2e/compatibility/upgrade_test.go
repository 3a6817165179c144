//go:build linux

package compatibility

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// A cluster goes on as the new release and back as the old one, member by member. Its clients
// notice nothing.
func TestReleasesUpgrade(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	const clients = 150
	now := harness.Kzfast(t)
	f := harness.NewFleet(t, harness.FleetSpec{Shared: true, Cluster: []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}})
	for _, m := range f.Members {
		m.Install(old)
	}
	f.Start()
	u := f.NewTalkers(clients, 200*time.Millisecond)
	for _, way := range []struct{ name, from, to string }{
		{"to the new release", old, now},
		{"back to the old one", now, old},
	} {
		for _, m := range f.Members {
			before := u.On(m)
			m.Upgrade(way.from, way.to)
			u.Hear()
			if l := u.Look(); l.Gaps()+l.Moved > 0 || u.On(m) != before || u.Inside() != clients {
				t.Errorf("%s, %s: %d clients, were %d: %v", m.Name, way.name, u.On(m), before, l)
			} else {
				t.Logf("%s, %s: %v", m.Name, way.name, l)
			}
			f.SeeOneAnother()
		}
	}
}

// So do clients of every kind.
func TestReleasesUpgradeEveryClient(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	r := harness.NewRig(t, 2)
	m := r.Members[0]
	m.Install(old)
	r.Members[1].Program = old
	c := scenario.NewMedley(t, r)
	c.Through(func() { m.Upgrade(old, now) })
	c.Through(func() { m.Upgrade(now, old) })
	c.End()
}
