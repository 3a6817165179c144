//go:build linux

package soak

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// chaosACMEHost has a certificate from a CA that is down, so a member that loses it can only get it from a peer.
const chaosACMEHost = "acme.example.com"

// peerServices are those in which members depend on each other. All name the same far backend, but each reaches it by an uplink of its own.
func (p *chaosTopology) peerServices(g *chaosGateway) string {
	return chaosService("far web", "http.proxy", p.both("accept", "http", g.IP, string(routeFarWeb))+harness.Elements("connect", "http://far.invalid/"),
		harness.Props("kz:connect.relay", "on"), harness.Elements("connect-options", harness.Elements("http.transport", "tcp://"+p.uplinks[g.Name].Addr))) +
		chaosService("pair", "http.proxy", p.both("accept", "http", g.IP, string(routePair))+harness.Elements("connect", p.pair[0].uri(), "connect", p.pair[1].uri()),
			harness.Props("kz:connect.policy", "round-robin", "kz:connect.relay", "off")) +
		chaosService("acme", "echo", harness.Elements("accept", "wss://"+chaosACMEHost+"/"), harness.Options("wss.bind", "{ip}:"+harness.Itoa(p.acmePort)))
}

func (s *chaosServer) uri() string { return "http://" + s.authority + "/" }

func (g *chaosGateway) disk() string { return filepath.Join(g.F.Dir, g.Name+"-disk") }

// caAddr is an address of the test's network at which nothing listens.
func (p *chaosTopology) caAddr() string { return fmt.Sprintf("%s.200:%d", p.Network, p.acmePort) }

func (p *chaosTopology) acmeElement(g *chaosGateway) string {
	return harness.Elements("kz:acme", harness.Elements("kz:directory", "https://"+p.caAddr()+"/dir", "kz:storage", g.disk()))
}

// storeCertificate puts a certificate on each member's disk, as if the CA had issued it.
func (p *chaosTopology) storeCertificate() {
	store, authority := harness.MakeCertificate(p.T, chaosACMEHost)
	p.trust.AppendCertsFromPEM(harness.ReadFile(p.T, authority))
	files := map[string][]byte{".json": fmt.Appendf(nil, `{"sans": [%q]}`, chaosACMEHost)}
	for block, rest := pem.Decode(harness.ReadFile(p.T, store)); block != nil; block, rest = pem.Decode(rest) {
		suffix := map[bool]string{true: ".crt", false: ".key"}[block.Type == "CERTIFICATE"]
		files[suffix] = append(files[suffix], pem.EncodeToMemory(block)...)
	}
	for _, g := range p.outer {
		dir := filepath.Join(g.disk(), "certificates", strings.Replace(p.caAddr(), ":", "-", 1)+"-dir", chaosACMEHost)
		for suffix, text := range files {
			if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, chaosACMEHost+suffix), text, 0o600)); err != nil {
				p.T.Fatal(err)
			}
		}
	}
}

// memberOf returns the step's gateway, or a member in place of the inner gateway.
func (c *chaosRun) memberOf(s chaosStep) *chaosGateway {
	if s.gateway == c.office {
		return c.outer[0]
	}
	return s.gateway
}

func (p *chaosTopology) peersOf(g *chaosGateway) []*chaosGateway {
	return slices.DeleteFunc(slices.Clone(p.outer), func(other *chaosGateway) bool { return other == g })
}

// isServed sends one request, which may fail.
func (c *chaosRun) isServed(g *chaosGateway, via chaosRoute) bool {
	kind := chaosKind{"HTTP/1.1 download", via, modeDownload, isRequest, overPlainTCP, runChaosHTTP}
	f := c.newFlow(kind, chaosBrief, g, chaosRandom(c.seed, -10))
	f.probe = true
	kind.run(c, f)
	return f.end == endCompleted
}

// cutOffMember has the far backend refuse one member, until that has served clients through a peer for a while.
func (c *chaosRun) cutOffMember(s chaosStep) {
	g := c.memberOf(s)
	uplink := c.uplinks[g.Name]
	g.wasCutOff.Store(true)
	e := c.begin(eventCutOff, uplink.name, "")
	uplink.Stop()
	defer uplink.Start()
	if !harness.Holds(harness.Patience, func() bool { return c.isServed(g, routeFarWeb) }) {
		c.failf("%s does not serve through a peer", g.Name)
	}
	c.finish(e)
	defer c.finish(c.begin(eventRelaying, g.Name, ""))
	time.Sleep(2 * s.hold)
}

// replaceMember drains a backend, and then replaces a member by one with an empty disk. That one has to get the certificate
// and the drain from its peers, of which one is kept alive.
func (c *chaosRun) replaceMember(s chaosStep) {
	g := c.memberOf(s)
	s.gateway = g
	witness, drained := c.peersOf(g)[0], c.pair[0]
	witness.life.Lock()
	defer witness.life.Unlock()
	e := c.begin(eventBackendDrain, witness.Name, "while "+g.Name+" gets an empty disk")
	defer c.finish(e)
	order := func(verb string) {
		witness.file.Lock()
		defer witness.file.Unlock()
		c.command(e, anyStatus, verb, "--backend", drained.uri(), "--member", "all") // fails for a member that is down
	}
	order("drain")
	defer order("undrain")
	c.restart(s, []chaosEventKind{eventTerminate, eventKill}[s.variant], []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[s.variant],
		func(*chaosGateway) { os.RemoveAll(g.disk()) })

	g.life.Lock()
	defer g.life.Unlock()
	harness.Holds(harness.Patience, func() bool { status, _, _ := g.get("/ready"); return status == http.StatusOK })
	err := c.checkInheritance(g, drained)
	// A peer that has moved is not among the seeds, and one that upgrades responds late.
	if err != nil && (witness.clusterAddress != "" || c.wasUnder(witness.Name, inUpgrade, e.began) || c.wasUnder(g.Name, inDrain, e.began)) {
		harness.Holds(harness.Patience, func() bool { err = c.checkInheritance(g, drained); return err == nil })
	}
	if err != nil {
		c.failf("%s is ready with an empty disk, but: %v", g.Name, err)
	}
}

func (c *chaosRun) checkInheritance(g *chaosGateway, drained *chaosServer) error {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: harness.Patience}, "tcp", g.IP+":"+harness.Itoa(c.acmePort), &tls.Config{RootCAs: c.trust, ServerName: chaosACMEHost})
	if err != nil {
		return fmt.Errorf("no certificate: %w", err)
	}
	conn.Close()
	before := drained.requests.Load()
	for range 2 * len(c.pair) {
		if !c.isServed(g, routePair) {
			return errors.New("a request has failed")
		}
	}
	if drained.requests.Load() != before {
		return errors.New("it uses the drained backend")
	}
	return nil
}

// drainWithoutBalancer takes the balancer out of a member's file, and drains the member without --force, with kz:drain.mode finish.
func (c *chaosRun) drainWithoutBalancer(s chaosStep) {
	g := c.memberOf(s)
	s.gateway = g
	g.draining.Lock()
	defer g.draining.Unlock()
	defer c.finish(c.begin(eventBalancerRemoved, g.Name, ""))
	c.reload(s, eventReload, "without the balancer", func(g *chaosGateway) { g.noBalancer = true })

	e := c.begin(eventDrainDeadline, g.Name, "without a balancer")
	out := c.command(e, anyStatus, "drain", "--wait", "--deadline", chaosDeadline.String())
	if strings.Contains(out, "only this member reaches") { // the others are cut off or absent
		c.t.Logf("%s is not drained: %s", g.Name, out)
	} else if !strings.Contains(out, "no other member accepts clients") {
		c.wantReadiness(e, g, http.StatusServiceUnavailable)
		c.command(e, 0, "undrain")
	} else if since := e.began.Add(-chaosRejoin); !c.wasUnder(g.Name, []chaosEventKind{eventTerminate, eventKill}, since) &&
		slices.ContainsFunc(c.peersOf(g), func(peer *chaosGateway) bool {
			return !c.wasUnder(peer.Name, slices.Concat(inAbsence, inUpgrade), since)
		}) {
		c.failf("%s takes itself for the last member: %s", g.Name, out)
	}
	c.finish(e)

	c.reload(s, eventReload, "with the balancer", func(g *chaosGateway) { g.noBalancer = false })
	g.life.Lock() // as in reloadWithoutService
	defer g.life.Unlock()
}
