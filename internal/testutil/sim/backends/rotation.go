//go:build linux

package backends

import (
	"net/http"
	"slices"
	"time"
)

// This file takes a backend out of rotation after the traffic, when nothing else can explain where a client goes.

// slowProbeTime is how long a slow probe takes. A prompt one would at once repair what the gateway has forgotten.
const slowProbeTime = time.Second

// probeInterval returns the time between two active checks of a healthy backend (load-balancing.md).
func (p *plan) probeInterval() time.Duration {
	if p.Is("checks", "tuned") {
		return 2 * time.Second
	}
	return 5 * time.Second
}

// checksInARow returns how many failed checks take a backend out, and how many passed ones bring it back.
func (p *plan) checksInARow() int {
	if p.Is("checks", "tuned") {
		return 2
	}
	return 1
}

// checkOutage follows backend-selection.md: "A backend that is down counts as up again only after a successful probe."
// Clients come before and after the scenario's reload or upgrade, and between the recovery and the next probe.
func (c *complement) checkOutage() {
	if c.replicas() == 1 || !c.Is("option", "probe") {
		return
	}
	c.holds = false
	b := c.favorite()
	c.checkBlip(b)
	c.w.Notef("%s fails its probes", backendName(b.index))
	b.isUnready = true
	time.Sleep(time.Duration(c.checksInARow())*c.probeInterval() + slowProbeTime)
	b.isKnownDown = true
	b.probeDelay = slowProbeTime
	c.sendRounds()

	switch c.Get("event") {
	case "reload":
		c.checkAccepted(c.gateway.Reload(c.config(false)))
	case "upgrade":
		c.checkAccepted(c.gateway.Upgrade())
	}
	c.sendRounds()

	c.w.Notef("%s is ready again", backendName(b.index))
	b.isUnready = false
	c.sendRounds()
	b.probeDelay = 0
}

// slowStartTime is the default of kz:connect.slow-start.
const slowStartTime = 10 * time.Second

// checkBlip checks that b keeps its clients after one failed check, which is below kz:connect.probe.failures.
func (c *complement) checkBlip(b *backend) {
	if !c.Is("checks", "tuned") {
		return
	}
	time.Sleep(slowStartTime) // b may just have been undrained.
	c.w.Notef("%s fails one probe", backendName(b.index))
	for b.blips = 1; b.blips > 0; {
		time.Sleep(promptDelay)
	}
	time.Sleep(promptDelay)
	before := b.served
	if c.sendRounds(); b.served == before {
		c.w.Failf("threshold-ignored", "%s gets no client after one failed check", backendName(b.index))
	}
}

// favorite returns a backend to which the policy would give some of the next clients.
func (c *complement) favorite() *backend {
	if !c.Is("replicas", "hash") {
		return c.backends[0]
	}
	return slices.MaxFunc(c.backends, func(a, b *backend) int { return b.missedTurns - a.missedTurns })
}

// sendRounds sends two clients for each backend, and waits until they have left.
func (c *complement) sendRounds() {
	for range 2 * c.replicas() {
		c.send(c.chooseProtocol(c.random))
	}
	c.running.Wait()
}

func (b *backend) checkNotDown(m marker) {
	if b.isKnownDown {
		b.w.Failf("down-ignored", "%v reaches %s, which has failed its latest probe, while the others are up", m, backendName(b.index))
	}
}

// checkUndrain checks that a waiting client gets the only free slot as soon as the drain of its backend ends. All backends
// must be at their maximum, which they never are with hash.
func (c *complement) checkUndrain() {
	if c.replicas() == 1 || c.Is("replicas", "hash") {
		return
	}
	leaving := c.held[0]
	b := leaving.backend
	request := map[string]any{"backEnd": b.drainURI()}
	c.checkAccepted(c.gateway.Admin(http.MethodPost, "/api/v1/backends/drain", request, nil))
	c.release(leaving)
	waiting := c.send(c.chooseProtocol(c.random))
	if c.isHolding(waiting) {
		c.w.Failf("drain-ignored", "client %d is served although only the drained %s has room", waiting.id, backendName(b.index))
	}

	b.probeDelay = slowProbeTime
	c.running.Go(func() { // the response waits for the probe
		c.checkAccepted(c.gateway.Admin(http.MethodPost, "/api/v1/backends/undrain", request, nil))
	})
	time.Sleep(promptDelay)
	b.probeDelay = 0
	if !c.isHolding(waiting) {
		c.w.Failf("undrain-ignored", "client %d still waits %v after the undrain of %s", waiting.id, promptDelay, backendName(b.index))
	}
}

func (c *complement) isHolding(want *client) bool {
	return slices.ContainsFunc(c.held, func(h *heldClient) bool { return h.client == want })
}
