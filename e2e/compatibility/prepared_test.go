//go:build linux

package compatibility

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// A preparedCluster runs the latest release with defaults 1.5, as the upgrade notes ask. Each member has open WebSockets.
type preparedCluster struct {
	*harness.Rig
	old, now string
	backend  string // its address
	clients  []*harness.WSConn
	// selects has, for each member, the arguments with which a command finds it.
	selects map[*harness.Member][]string
}

func newPreparedCluster(t *testing.T, members int) *preparedCluster {
	t.Helper()
	c := &preparedCluster{Rig: harness.NewRig(t, members), old: harness.Latest.Program(t), now: harness.Kzfast(t), selects: make(map[*harness.Member][]string)}
	c.backend = harness.WSBackend(t, c.Network+".240", func(_ *http.Request, ws *harness.WSConn) {
		for first, payload, err := ws.RawFrame(); err == nil; first, payload, err = ws.RawFrame() {
			ws.Reply(first, payload)
		}
	}).Addr
	return c
}

// start runs a member with these arguments, and connects a client to each path.
func (c *preparedCluster) start(m *harness.Member, paths string, args ...string) {
	c.T.Helper()
	dir, err := os.MkdirTemp(harness.Scratch, "run-") // short enough for the path of a socket
	if err != nil {
		c.T.Fatal(err)
	}
	m.Install(c.old)
	m.Process = harness.Start(c.T, c.Dir, m.Name, append(m.Env, "XDG_RUNTIME_DIR="+dir, "XDG_STATE_HOME="+dir), append([]string{m.Program}, args...)...)
	m.WaitFor(harness.Started, 0, harness.Patience)
	c.selects[m] = []string{"--socket", adminSocketOf(c.T, m.Process, dir)}
	for path := range strings.FieldsSeq(paths) {
		c.clients = append(c.clients, m.Connect(c.T, path))
	}
}

// startWithFile runs a member with a proxy of each kind. attributes are those of the document element.
func (c *preparedCluster) startWithFile(m *harness.Member, attributes, more string) (file string) {
	c.T.Helper()
	to := func(scheme string) string { return harness.Elements("connect", scheme+"://"+c.backend+"/") }
	services := harness.Svc("echo", "echo", "ws", "/echo", "", "") + harness.Svc("proxy", "proxy", "ws", "/proxy", to("ws"), "") +
		harness.Svc("site", "http.proxy", "http", "/site/", to("http"), "") +
		harness.Svc("handover", "http.proxy", "http", "/handover/", to("http"), harness.Props("kz:handover", "restart"))
	text := strings.NewReplacer("{ip}", m.IP, "{port}", harness.Itoa(c.Port)).Replace(services + more)
	writeFiles(c.T, c.Dir, map[string]string{m.Name + ".xml": "<gateway-config " + attributes + ">\n" + text + "</gateway-config>\n"})
	file = filepath.Join(c.Dir, m.Name+".xml")
	c.start(m, "/echo /proxy /site/ /handover/", "run", "--config", file)
	return file
}

func (c *preparedCluster) try(m *harness.Member, program string, args ...string) (string, error) {
	out, err := exec.Command(program, append(args, c.selects[m]...)...).CombinedOutput()
	return string(out), err
}

func (c *preparedCluster) wantAllClients(when string) {
	c.T.Helper()
	for i, client := range c.clients {
		if err := client.Echo(when); err != nil {
			c.T.Fatalf("client %d %s: %v", i, when, err)
		}
	}
}

// upgradeAndRollBack changes the release of one member after the other.
func (c *preparedCluster) upgradeAndRollBack() {
	c.T.Helper()
	c.wantAgreement()
	for _, way := range []struct{ name, from, to string }{{"upgrade", c.old, c.now}, {"rollback", c.now, c.old}} {
		for _, m := range c.Members {
			if said, err := c.try(m, way.from, "upgrade", way.to, "--watch", "10ms"); err != nil {
				c.T.Fatalf("%s of %s: %v\n%s", way.name, m.Name, err, said)
			}
			c.wantAllClients("after the " + way.name + " of " + m.Name)
			c.wantAgreement()
		}
	}
}

// wantAgreement waits until each member knows all others, and checks that it finds their configurations equal.
func (c *preparedCluster) wantAgreement() {
	c.T.Helper()
	for _, m := range c.Members {
		harness.Eventually(c.T, harness.Patience, func() bool {
			var cluster api.Cluster
			said, _ := c.try(m, c.now, "members", "-o", "json")
			isAbsent := func(m api.Member) bool { return m.State != api.Up }
			return json.Unmarshal([]byte(said), &cluster) == nil && len(cluster.Members) == len(c.Members) && !slices.ContainsFunc(cluster.Members, isAbsent)
		}, "%s does not see all members", m.Name)
		if said, err := c.try(m, c.now, "config", "diff"); err != nil || !strings.Contains(said, "equivalent configurations") {
			c.T.Errorf("%s: %v\n%s", m.Name, err, said)
		}
		if said, _ := c.try(m, c.now, "doctor"); strings.Contains(said, "different configurations") {
			c.T.Errorf("%s:\n%s", m.Name, said)
		}
	}
}

// A file loses no client in an upgrade, a mixed cluster and a rollback: a kzfast file once it selects 1.5, and a KAAZING
// file as it is.
func TestReleasesKeepTheClientsOfAFile(t *testing.T) {
	t.Parallel()
	const namespaces = `xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1"`
	for name, attributes := range map[string]string{
		"1.5":                  `kz:defaults="1.5"`,
		"1.5 with a namespace": namespaces + ` kz:defaults="1.5"`,
		"KAAZING":              namespaces,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, key := newPreparedCluster(t, 2), harness.ClusterKey(t)
			for i, m := range c.Members {
				c.startWithFile(m, attributes, harness.Elements("cluster", harness.Elements("name", c.Cluster, "accept", m.ID(),
					"connect", c.Members[1-i].ID(), "kz:name", m.Name, "kz:key-file", key)))
			}
			c.upgradeAndRollBack()
		})
	}
}

// So does 'kzfast run --defaults 1.5', although each release generates its own configuration from the flags.
func TestReleasesKeepTheClientsOfFlags(t *testing.T) {
	t.Parallel()
	for _, scheme := range []string{"http", "ws"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			c := newPreparedCluster(t, 2)
			for _, m := range c.Members {
				m.Env = append(m.Env, clusterKey)
				c.start(m, "", "run", "--defaults", "1.5", "--front", fmt.Sprintf("%s://app.example.test:%d/chat/", scheme, c.Port),
					"--behind", scheme+"://"+c.backend+"/", "--hosts", c.Members[0].IP+","+c.Members[1].IP, "--member", m.IP)
				host := m.Addr() // a WebSocket service is balanced, so it has each member's own address
				if scheme == "http" {
					host = fmt.Sprintf("app.example.test:%d", c.Port)
				}
				client, err := harness.Open(harness.Plain, m.Addr(), "ws://"+host+"/chat/")
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				c.clients = append(c.clients, client)
			}
			c.upgradeAndRollBack()
		})
	}
}

// The latest release serves anonymous clients with this file, and this tree refuses it.
func TestReleasesKeepRunningAFileThatIsNowAnError(t *testing.T) {
	t.Parallel()
	c := newPreparedCluster(t, 1)
	m := c.Members[0]
	file := c.startWithFile(m, `kz:defaults="1.5"`, harness.Svc("login", "echo", "ws", "/login", "", "<authorization-constraint><require-valid-user/></authorization-constraint>"))
	c.clients = append(c.clients, m.Connect(t, "/login"))
	wantRefusal := func(said string) {
		t.Helper()
		if !strings.Contains(said, filepath.Base(file)+":6:") || !strings.Contains(said, "realm-name") {
			t.Errorf("the refusal lacks the place or the remedy:\n%s", said)
		}
		c.wantAllClients("after the refusal")
		if running := fmt.Sprintf("/proc/%d/exe", m.Cmd.Process.Pid); harness.Output(t, exec.Command(running, "version")) != harness.Output(t, exec.Command(c.old, "version")) {
			t.Error("another program is running")
		}
		c.clients = append(c.clients, m.Connect(t, "/proxy"))
	}
	said, err := c.try(m, c.old, "upgrade", c.now, "--watch", "10ms")
	if err == nil {
		t.Fatalf("the upgrade succeeds:\n%s", said)
	}
	wantRefusal(said)

	harness.Output(t, exec.Command("cp", "--remove-destination", c.now, m.Program)) // as a package does
	mark := m.Mark()
	m.Signal(syscall.SIGHUP)
	m.WaitFor("not reloaded", mark, harness.Patience)
	wantRefusal(m.Text(mark))
}
