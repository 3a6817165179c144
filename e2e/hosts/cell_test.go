//go:build linux

package hosts

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	domain     = ".example.test"
	publicName = "gw" + domain

	// outside is the lab's third host, which has the name server, the backends and the clients.
	outside     = 2
	outsideIP   = "10.77.0.3"
	outsideIPv6 = "fd77::3"
)

// A discovery is how the members find each other.
type discovery string

const (
	byName      discovery = "names"     // the file from kzfast new, unchanged
	byAddress   discovery = "addresses" // with wildcard listeners
	byMulticast discovery = "multicast" // likewise
)

// A cell is a cluster of two members, one of which suffers a harm.
type cell struct {
	t         *testing.T
	discovery discovery
	limit     time.Duration // for healing
	lab       *harness.Lab
	zone      *harness.Zone
	roots     *x509.CertPool

	hosts           []*host
	victim, partner *host
	bystanders      map[*host]*client.Conn // clients that must stay connected
	staleAddr       string                 // that the configuration still names, so doctor may report it
}

// programs are the binaries of a cell. author writes the configuration.
type programs struct{ victim, partner, author string }

func only(program string) programs { return programs{program, program, program} }

// newCell prepares the hosts, but starts no member.
func newCell(t *testing.T, d discovery, victim int, p programs) *cell {
	c := &cell{t: t, discovery: d, limit: harness.Patience, lab: harness.NewLab(t, 3), zone: harness.NewZone(), bystanders: make(map[*host]*client.Conn)}
	if *fullMatrix {
		c.limit = healingTime
	}
	dir := harness.TestFolder(t)
	for i := range 2 {
		h := &host{c: c, index: i, name: fmt.Sprintf("gw%d%s", i+1, domain), dir: filepath.Join(dir, harness.Itoa(i))}
		c.hosts = append(c.hosts, h)
		c.must(os.Mkdir(h.dir, 0o700))
		h.ip("link set eth0 address "+h.mac(), defaultRoute)
		h.publish(fmt.Sprintf("%s.%d", c.lab.Network, i+1))
		h.mapOwnName()
		h.write("resolv.conf", resolvConf(outsideIP))
	}
	c.victim, c.partner = c.hosts[victim], c.hosts[1-victim]
	c.victim.program, c.partner.program = p.victim, p.partner
	c.serveOutside()
	c.configure(p.author)
	t.Cleanup(c.logFailure)
	return c
}

// configure follows docs/clustering.md.
func (c *cell) configure(kzfast string) {
	const certificate = publicName + ".pem"
	first, second := c.hosts[0], c.hosts[1]
	harness.Output(c.t, first.command(kzfast, "certs", "--make", publicName, first.name, second.name))
	harness.Output(c.t, first.command(kzfast, "new", "--front", "wss://"+publicName+"/chat",
		"--behind", "ws://"+outsideIP+":9000/chat", "--hosts", first.name+","+second.name, "--certificate", certificate))
	for _, file := range []string{"member.xml", "cluster.key", certificate} {
		second.write(file, first.read(file))
	}
	c.roots = x509.NewCertPool()
	c.roots.AppendCertsFromPEM([]byte(first.read(publicName + "-ca.pem")))
	switch c.discovery {
	case byName:
		return
	case byAddress:
		c.edit(`tcp://gw(\d)\.example\.test`, "tcp://10.77.0.$1")
	case byMulticast:
		c.edit(`(?s)<connect>tcp://gw1.*:5942</connect>`, "<connect>udp://224.2.2.44:5943</connect>")
	}
	c.edit(`tcp://\$\{member\}`, "tcp://0.0.0.0")
	c.edit(`bind>\$\{member\}:`, "bind>")
}

// edit changes the configuration of both members.
func (c *cell) edit(pattern, replacement string) {
	for _, h := range c.hosts {
		h.edit(pattern, replacement)
	}
}

func (c *cell) start() {
	c.partner.start()
	c.victim.start()
}

// form starts a cluster that has suffered no harm yet, and connects a bystander to each member.
func (c *cell) form() {
	c.start()
	c.must(poll(harness.Patience, c.checkWhole))
	c.addBystanders()
}

// must ends the test if its setup has failed. That never counts as an expected fault of an old release.
func (c *cell) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// A fault is a promise that the members have broken.
type fault struct{ error }

// require ends the cell with a fault unless err is nil.
func (c *cell) require(promise string, err error) {
	if err != nil {
		panic(fault{fmt.Errorf("%s: %w", promise, err)})
	}
}

// play runs a script and returns its first fault.
func (c *cell) play(script func(*cell)) (err error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case fault:
			err = r
		default:
			panic(r)
		}
	}()
	script(c)
	return nil
}

func (c *cell) logFailure() {
	for _, h := range c.hosts {
		if c.t.Failed() && h.process != nil {
			c.t.Logf("log of %s:\n%s", h, h.process.Tail(30))
		}
	}
}
