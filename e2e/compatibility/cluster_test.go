//go:build linux

package compatibility

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Members of two releases are one cluster to clients and operators, on the way to the new release
// and on the way back.
func TestReleasesInOneCluster(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	for _, c := range []struct {
		name     string
		programs []string // of the members; "" is that of this tree
		discover harness.Discovery
		open     bool // there is no key
	}{
		{name: "two have the old release", programs: []string{old, "", old}},
		{name: "one has the old release", programs: []string{"", old, ""}, discover: harness.Multicast},
		{name: "without a key", programs: []string{old, ""}, open: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			spec := harness.FleetSpec{Members: len(c.programs), Discovery: c.discover, Extra: relayedEcho}
			if !c.open {
				spec.Cluster = []harness.Setting{{Name: "kz:key-file", Text: harness.ClusterKey(t)}}
			}
			f := harness.NewFleet(t, spec)
			for i, program := range c.programs {
				f.Members[i].Program = program
			}
			f.Start()
			f.SeeOneAnother()
			for _, m := range f.Members {
				f.SendsTo(m, f.Members...)
			}
			if c.open { // members without a key do not believe each other what the rest is about
				return
			}
			f.KeepRelayedAddresses()
			for _, program := range []string{old, harness.Kzfast(t)} {
				for _, m := range f.Members[:2] { // one of each release
					f.Answer(program, m)
					f.Drain(program, m)
				}
			}
		})
	}
}

// relayedEcho is a second service, to which each member takes clients itself.
func relayedEcho(m *harness.Member) []harness.ServiceElement {
	uri := func(authority string) []string { return []string{"ws://" + authority + harness.RelayedPath} }
	return []harness.ServiceElement{
		{Name: "relay", Type: "balancer", Accepts: uri(m.F.Authority()), AcceptOptions: []harness.Setting{{Name: "ws.bind", Text: m.Addr()}},
			Properties: []harness.Setting{{Name: "kz:balancer.mode", Text: "relay"}, {Name: "kz:balancer.policy", Text: "round-robin"}}},
		{Name: "relayed echo", Type: "echo", Accepts: uri(m.Addr()), Balances: uri(m.F.Authority())},
	}
}
