//go:build linux

package cluster

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestOpenClusterOnPrivateAddresses shows what a member may do to the others of
// a cluster beyond one machine: without a key it cannot send clients to an
// address that is not its own; a key, or kz:insecure, lifts that.
func TestOpenClusterOnPrivateAddresses(t *testing.T) {
	t.Parallel()
	key := harness.ClusterKey(t)
	for _, c := range []struct {
		name     string
		settings []harness.Setting
		taken    bool
	}{
		{"no key", nil, false},
		{"key", []harness.Setting{{Name: "kz:key-file", Text: key}}, true},
		{"insecure", []harness.Setting{{Name: "kz:insecure", Text: "enabled"}}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := harness.NewFleet(t, harness.FleetSpec{Members: 2, Lab: harness.NewLab(t, 2), Cluster: c.settings, Env: []string{"GOMAXPROCS=1"}})
			victim, other := f.Members[0], f.Members[1]
			elsewhere := strings.Replace(other.URI(), other.IP, f.Network+".99", 1)
			other.Conf.Services[1].Accepts = []string{elsewhere}
			other.Conf.Services[1].AcceptOptions = []harness.Setting{{Name: "ws.bind", Text: other.Addr()}}
			victim.Start()
			other.Start()
			if c.taken {
				victim.WaitFor(", "+elsewhere+"]", 0, harness.Patience)
			} else {
				victim.WaitFor("target refused", 0, harness.Patience)
			}
			text := victim.Text(0)
			if handed := strings.Contains(text, ", "+elsewhere+"]"); handed != c.taken {
				t.Errorf("%s is handed out: %v, want %v", elsewhere, handed, c.taken)
			}
			if n := strings.Count(text, "kzfast keys --make FILE"); (n > 0) == c.taken || strings.Count(text, "[KZ-18]") > 1 {
				t.Errorf("the remedy is named %d times:\n%s", n, text)
			}
		})
	}
}
