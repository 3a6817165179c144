//go:build linux

package illness

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// Options describe a site. The zero value is three members that run the program under test with default settings.
type Options struct {
	Size     int             // the number of members; 0 is [Members]
	Illness  Illness         // empty is [Failing]
	NumIll   int             // how many of the members up to [Ill] fall ill, unless they are [Unreachable]; 0 is one
	Policy   string          // kz:balancer.policy, or HAProxy's algorithm
	Mode     Mode            // kz:ill.members
	Programs [Members]string // of the first members; empty for the program under test
}

func (o Options) size() int { return cmp.Or(o.Size, Members) }

// A Mode is a value of kz:ill.members. The empty one leaves the option out.
type Mode string

// The modes.
const (
	Avoid   Mode = "avoid"
	Observe Mode = "observe"
)

func (m Mode) settings() []harness.Setting {
	if m == "" {
		return nil
	}
	return []harness.Setting{{Name: "kz:ill.members", Text: string(m)}}
}

// A Cluster is a site whose members each have a balancer, and a proxy service with a backend of its own.
type Cluster struct {
	*Site
	Fleet *harness.Fleet
}

// NewCluster prepares a cluster whose members do not run yet.
func NewCluster(t *testing.T, o Options) *Cluster {
	t.Helper()
	spec := harness.FleetSpec{
		Members: o.size(),
		Env:     []string{"KZFAST_DEFAULTS=1.5"}, // a kzfast file, also for members of the latest release
		Gateway: o.Mode.settings(),
		// With a faster profile, a member that waits for a CPU becomes suspect too.
		Cluster: []harness.Setting{{Name: "kz:profile", Text: "wan"}, {Name: "kz:key-file", Text: harness.ClusterKey(t)}},
	}
	if o.Policy != "" {
		spec.Balancer = []harness.Setting{{Name: "kz:balancer.policy", Text: o.Policy}}
	}
	f := harness.NewFleet(t, spec)
	c := &Cluster{newSite(t, f.Network, o), f}
	c.setAddresses(f.URI(), f.Doors())
	if o.Illness == Unreachable {
		c.addFirewall()
	}
	for i, program := range o.Programs {
		f.Members[i].Program = program
	}
	for i, m := range f.Members {
		service := &m.Conf.Services[1]
		service.Type, service.Connects = "proxy", []string{"ws://" + c.backends[i].server.Addr + "/"}
	}
	return c
}

// StartCluster starts a cluster and waits until it has formed.
func StartCluster(t *testing.T, o Options) *Cluster {
	t.Helper()
	c := NewCluster(t, o)
	c.Fleet.Start()
	return c
}

// IllMember returns the member [Ill].
func (c *Cluster) IllMember() *harness.Member { return c.Fleet.Members[Ill] }

// SetMode changes the configuration file of each member, and has the member reload it.
func (c *Cluster) SetMode(mode Mode) {
	c.t.Helper()
	for _, m := range c.Fleet.Members {
		m.Conf.Gateway = mode.settings()
		if err := os.WriteFile(filepath.Join(c.Fleet.Dir, m.Name+".xml"), []byte(m.Conf.String()), 0o600); err != nil {
			c.t.Fatal(err)
		}
		m.Reload()
	}
}

// IsAvoidedAt reports whether kzfast balancer shows the member [Ill] as suspect at the given member.
func (c *Cluster) IsAvoidedAt(member int) bool {
	c.t.Helper()
	isAvoided := func(t api.Target) bool { return t.URI == c.IllMember().URI() && t.State == "suspect" }
	return slices.ContainsFunc(c.targetsAt(c.Fleet.Members[member]), isAvoided)
}

// Avoiding returns the number of members that avoid the member [Ill].
func (c *Cluster) Avoiding() (n int) {
	c.t.Helper()
	for i := range c.Fleet.Members {
		if c.IsAvoidedAt(i) {
			n++
		}
	}
	return n
}

// AwaitVerdict waits until all members avoid the member [Ill], and returns that time.
func (c *Cluster) AwaitVerdict() time.Time {
	c.t.Helper()
	harness.Eventually(c.t, harness.Patience, func() bool { return c.Avoiding() == len(c.Fleet.Members) }, "not all members avoid the ill one")
	return time.Now()
}

// Pin calls connect while all targets but that of the given member are disabled, so that new clients get affinity to it.
func (c *Cluster) Pin(member int, connect func()) {
	c.t.Helper()
	c.steerOthers(member, "disable", 1)
	connect()
	c.steerOthers(member, "enable", len(c.Fleet.Members))
}

// steerOthers disables or enables the targets of all members but one, and waits until each member sees so many active ones.
func (c *Cluster) steerOthers(member int, command string, active int) {
	c.t.Helper()
	for _, m := range c.Fleet.But(c.Fleet.Members[member]) {
		c.operator(m).Request(`POST balancer/targets/`+command+` {"balancer":"`+c.uri+`","target":"`+m.URI()+`"}`, nil)
	}
	isInactive := func(t api.Target) bool { return t.State != "active" }
	for _, m := range c.Fleet.Members {
		harness.Eventually(c.t, harness.Patience, func() bool { return len(slices.DeleteFunc(c.targetsAt(m), isInactive)) == active },
			"%s does not have %d active targets", m.Name, active)
	}
}

func (c *Cluster) targetsAt(m *harness.Member) []api.Target {
	c.t.Helper()
	var balancers api.List[api.BalancerURI]
	c.operator(m).Request("GET balancer", &balancers)
	if len(balancers.Items) != 1 {
		c.t.Fatalf("%s has the balancers %+v, want one", m.Name, balancers.Items)
	}
	return balancers.Items[0].Targets
}

func (c *Cluster) operator(m *harness.Member) *harness.Operator {
	return &harness.Operator{Client: m.AdminSocket(), T: c.t, Base: "http://member/api/v1/"}
}
