//go:build linux

package harness

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// A FleetSpec says what the members of a test look like. The zero value of
// each field is the usual choice.
type FleetSpec struct {
	Members   int       // 0 is 3
	Discovery Discovery // mesh
	Shared    bool      // one balancer address for all members, by SO_REUSEPORT
	TLS       bool      // wss, not ws; needs Shared
	Balancer  []Setting // properties of the balancer service
	Echo      []Setting // accept-options of the echo service
	Cluster   []Setting // kz settings of the cluster element
	Gateway   []Setting // kz:gateway
	Env       []string  // environment of every member
	Extra     func(m *Member) []ServiceElement
	Realm     string // the element of a realm "people", whose users may use the echo service; empty: everybody may
	Lab       *Lab   // run each member in a namespace of its own
	Program   string // run this, in the folder of the fleet or with its whole path, instead of the program under test
	Shell     string // run members by sh -c with this in front, such as "ulimit -n 256;"
}

// A Discovery is how the members find one another.
type Discovery int

const (
	mesh      Discovery = iota // unicast, each lists all others
	Chain                      // unicast, each lists only its predecessor, the first only the last
	Multicast                  // a group on lo
)

// A Fleet is the members of one test and the network they live in. Clients
// reach them through one balancer URI.
type Fleet struct {
	T       *testing.T
	Spec    FleetSpec
	Dir     string
	Network string // first three bytes of the members' addresses, as in 127.64.3
	Port    int    // of every accept
	Gossip  int    // of every cluster accept
	Cluster string // its name
	Group   string // multicast group and port
	store   string // certificate and key of all members; empty without TLS
	Members []*Member
}

// A Member is one process of a fleet; it may be started again.
type Member struct {
	*Process
	F     *Fleet
	Name  string
	IP    string
	Conf  Config
	Began int // offset of the latest start in the log

	Program string   // whole path of what it runs; that of the fleet if empty
	Env     []string // added to its environment, in a [Rig]
}

// NewFleet prepares members that do not run yet.
func NewFleet(t *testing.T, spec FleetSpec) *Fleet {
	t.Helper()
	if spec.Members == 0 {
		spec.Members = 3
	}
	f := &Fleet{T: t, Spec: spec}
	f.Dir = TestFolder(t)
	f.Network = FreeNetwork(t)
	f.Port, f.Gossip = FreePort(), FreePort()
	f.Cluster, f.Group = "e2e-"+f.Network, fmt.Sprintf("%s:%d", groupOf(f.Network), FreePort())
	if spec.Lab != nil {
		f.Network = spec.Lab.Network
	}
	for i := range spec.Members {
		f.Members = append(f.Members, &Member{F: f, Name: fmt.Sprintf("member-%d", i+1), IP: fmt.Sprintf("%s.%d", f.Network, i+1)})
	}
	if spec.TLS {
		f.store, _ = MakeCertificate(t, f.Hosts()...)
	}
	for i, m := range f.Members {
		m.Conf = f.configOf(i)
	}
	t.Cleanup(f.report)
	return f
}

// TestFolder is a folder for the files of a test.
func TestFolder(t *testing.T) string {
	t.Helper()
	// Go adds "#01" to a repeated name, and "#" starts a comment in the configurations of HAProxy and nginx.
	dir, err := os.MkdirTemp(Scratch, strings.NewReplacer("/", "-", "#", "-").Replace(t.Name())+"-")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Authority is the host and port of the balancer URI. It is a name when the
// members have balancer addresses of their own: what DNS with several A
// records is elsewhere.
func (f *Fleet) Authority() string {
	if f.Spec.Shared {
		return fmt.Sprintf("%s.100:%d", f.Network, f.Port)
	}
	return fmt.Sprintf("balancer.example.com:%d", f.Port)
}

func (f *Fleet) URI() string { return f.scheme() + f.Authority() + "/echo" }

func (f *Fleet) scheme() string {
	if f.Spec.TLS {
		return "wss://"
	}
	return "ws://"
}

// Doors are the addresses at which clients find a balancer.
func (f *Fleet) Doors() []string {
	if f.Spec.Shared {
		return []string{f.Authority()}
	}
	var list []string
	for _, m := range f.Members {
		list = append(list, m.Addr())
	}
	return list
}

func (m *Member) Addr() string { return fmt.Sprintf("%s:%d", m.IP, m.F.Port) }
func (m *Member) URI() string  { return m.F.scheme() + m.Addr() + "/echo" }
func (m *Member) ID() string   { return fmt.Sprintf("tcp://%s:%d", m.IP, m.F.Gossip) }

func (f *Fleet) configOf(i int) Config {
	m := f.Members[i]
	c := Config{
		Cluster: &clusterElement{Name: f.Cluster, Accept: m.ID(), Connects: f.Connects(i)},
		Store:   f.store,
		Realm:   f.Spec.Realm,
		Gateway: f.Spec.Gateway,
	}
	c.Cluster.Settings = append([]Setting{{"kz:name", m.Name}}, f.Spec.Cluster...)
	balancer := ServiceElement{Name: "echo balancer", Type: "balancer", Accepts: []string{f.URI()}, Properties: f.Spec.Balancer}
	if f.Spec.Shared {
		balancer.AcceptOptions = []Setting{{"kz:tcp.reuse.port", "enabled"}}
	} else {
		balancer.AcceptOptions = []Setting{{"ws.bind", m.Addr()}}
	}
	echo := ServiceElement{Name: "echo", Type: "echo", Accepts: []string{m.URI()}, Balances: []string{f.URI()}, AcceptOptions: f.Spec.Echo}
	if f.Spec.Realm != "" {
		echo.Realm = "people"
	}
	c.Services = []ServiceElement{balancer, echo}
	if f.Spec.Extra != nil {
		c.Services = append(c.Services, f.Spec.Extra(m)...)
	}
	return c
}

func (f *Fleet) Connects(i int) []string {
	n := len(f.Members)
	switch f.Spec.Discovery {
	case Multicast:
		return []string{"udp://" + f.Group}
	case Chain:
		return []string{f.Members[(i+n-1)%n].ID()}
	}
	var list []string
	for _, m := range f.Members {
		if m != f.Members[i] {
			list = append(list, m.ID())
		}
	}
	return list
}

// Start starts every member and waits until the cluster has formed and each
// member knows where all others can be reached.
func (f *Fleet) Start() {
	f.T.Helper()
	for _, m := range f.Members {
		m.Start()
	}
	f.Formed(f.Members...)
}

// Started is the line that ends a start.
const Started = "Started server successfully"

// Start starts the member, or starts it again, and waits until it serves.
func (m *Member) Start() {
	m.F.T.Helper()
	m.Launch()
	m.WaitFor(Started, m.Began, Patience)
}

// Launch starts the member and does not wait.
func (m *Member) Launch() {
	m.F.T.Helper()
	file := filepath.Join(m.F.Dir, m.Name+".xml")
	m.Conf.write(m.F.T, file)
	m.Began = 0
	if m.Process != nil {
		m.Began = m.Mark()
	}
	argv := m.command()
	if l := m.F.Spec.Lab; l != nil {
		argv = append([]string{"ip", "netns", "exec", l.Namespace(slices.Index(m.F.Members, m))}, argv...)
	}
	m.Process = Start(m.F.T, m.F.Dir, m.Name, m.F.Spec.Env, argv...)
}

// command returns the command line that runs the member with its file.
func (m *Member) command() []string {
	argv := []string{m.Runs(), "-config", filepath.Join(m.F.Dir, m.Name+".xml")}
	if m.F.Spec.Shell != "" {
		argv = append([]string{"/bin/sh", "-c", m.F.Spec.Shell + ` exec "$0" "$@"`}, argv...)
	}
	return argv
}

// Runs answers the path of the member's program.
func (m *Member) Runs() string {
	switch program := cmp.Or(m.Program, m.F.Spec.Program); {
	case program == "":
		return m.ownLink()
	case !filepath.IsAbs(program):
		return filepath.Join(m.F.Dir, program)
	default:
		return program
	}
}

// Formed waits until each of the members hands out exactly these members.
func (f *Fleet) Formed(members ...*Member) {
	f.T.Helper()
	var want []string
	for _, m := range members {
		want = append(want, m.URI())
	}
	slices.Sort(want)
	uri := "balance URI: " + f.URI() + " "
	line := uri + "   target list: [" + strings.Join(want, ", ") + "]"
	for _, m := range members {
		Eventually(f.T, Patience, func() bool {
			text := m.Text(m.Began)
			at := strings.LastIndex(text, uri)
			return at >= 0 && strings.HasPrefix(text[at:], line)
		}, "%s does not report %q", m.Name, line)
	}
}

// Terminate asks the member to end in order and checks that it does.
func (m *Member) Terminate() {
	m.F.T.Helper()
	m.Signal(syscall.SIGTERM)
	if code := m.Exit(Patience); code != 0 {
		m.F.T.Errorf("%s: exit status %d after SIGTERM, want 0", m.Name, code)
	}
}

// But lists the members other than m.
func (f *Fleet) But(m *Member) []*Member {
	return slices.DeleteFunc(slices.Clone(f.Members), func(o *Member) bool { return o == m })
}

// ByURI finds a member by an accept URI in its ws or http form; nil for others.
func (f *Fleet) ByURI(uri string) *Member {
	_, rest, _ := strings.Cut(uri, "://")
	for _, m := range f.Members {
		if rest == m.Addr()+"/echo" {
			return m
		}
	}
	return nil
}

// report looks for the traces of our own faults in the logs, and prints and
// keeps them when the test has failed.
func (f *Fleet) report() {
	for _, m := range f.Members {
		if m.Process == nil {
			continue
		}
		for _, trace := range []string{"panic", "fatal error:", "DATA RACE"} {
			if strings.Contains(m.Text(0), trace) {
				f.T.Errorf("%s: %q in the log", m.Name, trace)
			}
		}
	}
	if !f.T.Failed() {
		return
	}
	keep := filepath.Join(os.TempDir(), "kzfast-e2e.failed", strings.ReplaceAll(f.T.Name(), "/", "-"))
	os.RemoveAll(keep)
	if err := os.MkdirAll(filepath.Dir(keep), 0o700); err == nil && os.Rename(f.Dir, keep) == nil {
		f.T.Logf("logs and configurations are kept in %s", keep)
	}
	for _, m := range f.Members {
		if m.Process != nil {
			m.File = filepath.Join(keep, m.Name+".log")
			f.T.Logf("last lines of %s:\n%s", m.Name, m.Tail(30))
		}
	}
}
