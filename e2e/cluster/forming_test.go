//go:build linux

package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestTwoMembersFormByMulticast(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Discovery: harness.Multicast})
	began := time.Now()
	f.Start()
	took := time.Since(began)
	for _, door := range f.Doors() {
		f.Targets(door, f.Members...)
	}
	f.Reach(f.Members...)
	t.Logf("two members by multicast on lo: formed %.2f s after the first start", took.Seconds())
}

func TestThreeMembersFormInAChain(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Discovery: harness.Chain})
	for i, m := range f.Members {
		if n := len(m.Conf.Cluster.Connects); n != 1 {
			t.Fatalf("%s lists %d members", f.Members[i].Name, n)
		}
	}
	began := time.Now()
	f.Start()
	took := time.Since(began)
	for _, door := range f.Doors() {
		f.Targets(door, f.Members...)
	}
	f.Reach(f.Members...)
	t.Logf("three members by unicast, each listing one other: formed %.2f s after the first start", took.Seconds())
}

// TestClustersOfOtherNamesStayApart shows that forming is seen by the tests above: a
// member of another cluster at the same group address is not taken in.
func TestClustersOfOtherNamesStayApart(t *testing.T) {
	t.Parallel()
	f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Discovery: harness.Multicast})
	f.Members[1].Conf.Cluster.Name += "-other"
	for _, m := range f.Members {
		m.Start()
	}
	for _, m := range f.Members {
		f.Formed(m)
		f.Targets(m.Addr(), m)
	}
	for _, m := range f.Members {
		if text := m.Text(0); strings.Contains(text, "is now online") {
			t.Errorf("%s took in a member of another cluster", m.Name)
		}
	}
}
