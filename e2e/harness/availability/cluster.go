//go:build linux

package availability

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	patience      = harness.Patience // bounds every wait
	relayedMetric = "gateway_upstream_relayed_total"
	clockLayout   = "15:04:05.000"
)

// A cluster is the members of a cell, with what an orchestrator does to them.
type cluster struct {
	Cell
	*network
	members      [memberCount]*member
	keyFile      string
	certificate  string      // PEM file with its key; "" with a CA
	ca           *harness.CA // nil unless the shape uses ACME
	rootsFile    string
	roots        *x509.CertPool
	failedDrains []incident
	timeline     []string
}

// A member is one container, which starts with an empty disk.
type member struct {
	*harness.Process
	container
	host       int
	generation int // how many predecessors it has
	disk       string
}

func newCluster(t *testing.T, cell Cell) *cluster {
	c := &cluster{Cell: cell, network: newNetwork(t, cell.Front), keyFile: harness.ClusterKey(t), roots: x509.NewCertPool()}
	t.Cleanup(c.keepLogs)
	if cell.Shape.usesACME && cell.Event.isRelease == nil { // the release has no flag for a CA
		c.startCA()
	} else {
		c.certificate, c.rootsFile = harness.MakeCertificate(t, publicName, hostName(0), hostName(1), hostName(2))
	}
	c.roots.AppendCertsFromPEM(harness.ReadFile(t, c.rootsFile))
	return c
}

// startCA has the challenges arrive as clients do: through HAProxy, or at one of the members.
func (c *cluster) startCA() {
	site := &harness.Fleet{T: c.T, Dir: c.dir, Network: c.Network, Spec: harness.FleetSpec{Lab: c.Lab}}
	c.ca = harness.StartCA(site, harness.CAOptions{Host: outside, HTTPPort: 80, TLSPort: 443, Names: map[string]string{publicName: c.public[publicName][0]}})
	c.rootsFile = c.write("roots.pem", string(c.ca.RootPEM()))
}

func (c *cluster) notef(format string, args ...any) {
	c.timeline = append(c.timeline, time.Now().Format(clockLayout)+" "+fmt.Sprintf(format, args...))
}

// keepLogs saves the files of a failed cell.
func (c *cluster) keepLogs() {
	if !c.T.Failed() {
		return
	}
	c.write("timeline", strings.Join(c.timeline, "\n")+"\n")
	kept := filepath.Join(os.TempDir(), "kzfast-e2e.failed", strings.ReplaceAll(c.T.Name(), "/", "-"))
	if os.RemoveAll(kept) == nil && os.MkdirAll(filepath.Dir(kept), 0o700) == nil && os.Rename(c.dir, kept) == nil {
		c.T.Logf("the logs and the timeline are in %s", kept)
	}
}

func (c *cluster) authority() string { return publicName + ":" + harness.Itoa(c.Shape.port) }

func (c *cluster) tlsConfig() *tls.Config {
	return &tls.Config{RootCAs: c.roots, CurvePreferences: []tls.CurveID{tls.X25519}, ClientSessionCache: tls.NewLRUClientSessionCache(4)}
}

// startAll starts all members at once, and waits until they know each other and have their certificates.
func (c *cluster) startAll() {
	if c.Front == HAProxy {
		c.startHAProxy(c.Shape.port)
	}
	if c.Shape.inner != nil {
		for _, host := range backendHosts {
			c.awaitReady(c.launch(fmt.Sprint("inner-", host-firstBackend), &member{host: host}, c.Shape.inner))
		}
	}
	for i := range c.members {
		c.members[i] = &member{host: i}
	}
	for i := range c.members {
		c.start(i)
	}
	for _, m := range c.members {
		c.awaitReady(m)
		harness.Eventually(c.T, patience, func() bool { return m.metric(`gateway_cluster_members{state="up"}`) == memberCount }, "%s lacks a peer", m.Name)
		harness.Eventually(c.T, patience, func() bool { return c.hasCertificate(m) }, "%s has no certificate", m.Name)
	}
}

func (c *cluster) start(i int) {
	c.zone.Set(membersName, c.ips(c.hosts()...)...)
	c.launch(fmt.Sprint("kzfast-", i), c.members[i], c.Shape.member)
}

func (c *cluster) hosts() (list []int) {
	for _, m := range c.members {
		list = append(list, m.host)
	}
	return list
}

func (c *cluster) launch(name string, m *member, describe func(*cluster, *member) container) *member {
	var err error
	m.disk, err = os.MkdirTemp(harness.Scratch, "") // short enough for the path of a socket
	c.must(err)
	m.container = describe(c, m)
	c.notef("%s starts at %s", name, c.ip(m.host))
	m.Process = c.run(m.host, name, m.command(m.args)...)
	return m
}

// awaitReady waits as an orchestrator does: for /ready, and then for the balancer to notice.
func (c *cluster) awaitReady(m *member) {
	harness.Eventually(c.T, patience, func() bool {
		if m.Ended() {
			c.T.Fatalf("%s has ended:\n%s", m.Name, m.Tail(10))
		}
		_, ok := m.get("/ready")
		return ok
	}, "%s is not ready", m.Name)
	time.Sleep(500 * time.Millisecond)
}

func (c *cluster) hasCertificate(m *member) bool {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	conn, err := c.dial(ctx, "tcp", c.ip(m.host)+":"+harness.Itoa(c.Shape.port))
	if err != nil {
		return false
	}
	defer conn.Close()
	return tls.Client(conn, &tls.Config{RootCAs: c.roots, ServerName: publicName}).HandshakeContext(ctx) == nil
}

// stop ends a member as Kubernetes does: SIGTERM follows the preStop command, even if that has failed.
func (c *cluster) stop(m *member) {
	c.notef("%s drains", m.Name)
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	argv := append([]string{"netns", "exec", c.Namespace(m.host)}, m.command(m.preStop)...)
	if out, err := exec.CommandContext(ctx, "ip", argv...).CombinedOutput(); err != nil {
		c.failedDrains = append(c.failedDrains, incident{who: m.Name, at: time.Now(), text: string(out)})
	}
	c.notef("%s gets SIGTERM", m.Name)
	m.Signal(syscall.SIGTERM)
	if status := m.Exit(patience); status != 0 {
		c.T.Errorf("%s: exit status %d after SIGTERM:\n%s", m.Name, status, m.Tail(10))
	}
}

// replace starts the successor of a member that has ended. It gets a new address, unless clients know the old one.
func (c *cluster) replace(i int) {
	m := &member{host: c.members[i].host, generation: c.members[i].generation + 1}
	if c.Front == HAProxy && !c.Shape.listsHosts {
		m.host = (m.host + memberCount) % memberHosts
	}
	c.members[i] = m
	c.start(i)
	c.awaitReady(m)
}

func (c *cluster) metric(prefix string) (sum float64) {
	for _, m := range c.members {
		sum += m.metric(prefix)
	}
	return sum
}

// command returns a command line of kzfast with nothing but the container's environment.
func (m *member) command(args []string) []string {
	return slices.Concat([]string{"env", "-i", "HOME=" + m.disk, "XDG_RUNTIME_DIR=" + m.disk}, m.env, []string{m.program}, args)
}

// get asks the member's admin socket.
func (m *member) get(path string) (body string, ok bool) {
	sockets, _ := filepath.Glob(filepath.Join(m.disk, "kzfast", "*.sock"))
	if sockets == nil {
		return "", false
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", sockets[0]) }
	admin := http.Client{Timeout: patience, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	res, err := admin.Get("http://localhost" + path)
	if err != nil {
		return "", false
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return string(text), err == nil && res.StatusCode == http.StatusOK
}

// metric adds up the series that begin with prefix.
func (m *member) metric(prefix string) (sum float64) {
	text, ok := m.get("/metrics")
	if !ok {
		m.T.Fatalf("%s serves no metrics:\n%s", m.Name, m.Tail(10))
	}
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, prefix) {
			value, _ := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			sum += value
		}
	}
	return sum
}
