//go:build linux

package backends

import (
	"slices"
	"time"
)

// This file restarts the backends after the traffic. It follows load-balancing.md: a backend that returns is in use within a
// second, and has its full share.

const (
	// outageSeconds is how long a backend is gone. A plain backoff has then just begun a pause of 8 s.
	outageSeconds = 8
	// startGap is the time between the backends of a joint restart.
	startGap = 300 * time.Millisecond
	// returnTime is how soon a backend that passes its first check is in use.
	returnTime = time.Second
	// maxCrowd is the number of long-lived clients whose spread is judged, unless the limits allow fewer.
	maxCrowd = 24
	// calmTime outlasts the longest backoff, so that all backends are up before a deploy, and then the minute in which
	// another outage counts as a crash loop.
	calmTime = 80 * time.Second
)

// checkDeploy plays the scenario's restart of the backends.
func (c *complement) checkDeploy() {
	if c.Is("deploy", "none") {
		return
	}
	c.holds = false
	time.Sleep(calmTime)
	if c.Is("deploy", "rolling") {
		for _, b := range c.backends {
			c.restart(b)
		}
	} else if c.backup != nil {
		c.restart(append(slices.Clone(c.backends), c.backup)...)
	} else {
		c.restart(c.backends...)
	}
}

// restart kills the backends and starts them again, while clients keep coming.
func (c *complement) restart(backends ...*backend) {
	for _, b := range backends {
		c.w.Notef("%s stops for a deploy", backendName(b.index))
		b.process.Kill()
		b.isDeploying = true
		defer func() { b.isDeploying = false }()
	}
	time.Sleep(promptDelay)
	first := len(c.clients)
	c.returns = !c.Is("cookie", "off")
	for range outageSeconds {
		next := time.Now().Add(time.Second)
		c.send(c.chooseProtocol(c.random))
		time.Sleep(time.Until(next))
	}
	c.returns = false
	for _, b := range backends {
		time.Sleep(startGap)
		c.w.Notef("%s listens again", backendName(b.index))
		b.start()
	}
	time.Sleep(returnTime + time.Duration(c.checksInARow()-1)*c.probeInterval())
	if c.Is("deploy", "rolling") || c.Is("hold", "on") {
		defer c.checkNoneFailed(first)
	}
	c.checkSpread()
}

// checkNoneFailed checks the clients from the given one on, for which there was another backend or the time to wait for one.
func (c *complement) checkNoneFailed(first int) {
	for id := first; id < len(c.results); id++ {
		if err := c.results[id].err; err != nil {
			c.w.Failf("fails-in-deploy", "client %d fails after %v: %v", id, c.results[id].wait, err)
			return
		}
	}
}

// checkSpread checks that long-lived clients spread evenly, also among requests. It returns when all clients have left.
func (c *complement) checkSpread() {
	defer c.running.Wait()
	if c.Is("client", "get", "post") || !c.Is("replicas", "round-robin", "least-connections") {
		return
	}
	if c.Is("client", "tcp") && c.Is("checks", "default") { // without a health check, TCP backends keep the backoff
		return
	}
	kind, size := webSocket, min(c.size, maxCrowd)
	if c.Is("limit", "none") {
		size = maxCrowd
	}
	if c.Is("client", "tcp") {
		kind = tcp
	}
	for _, b := range c.backends {
		b.admitted = 0
	}
	c.stay = 3 * time.Duration(size) * c.interval
	for range size {
		c.send(kind)
		if c.Is("client", "mixed") && c.Is("limit", "none") && c.Is("replicas", "round-robin") {
			c.send(get)
		}
	}
	c.stay = 0
	var shares []int
	for _, b := range c.backends {
		shares = append(shares, b.admitted)
	}
	tolerance := 2 // the crowd may begin and end in the middle of a round
	if c.Is("client", "mixed") || c.Is("replicas", "round-robin") {
		tolerance *= 2 // requests take turns too
	}
	if slices.Max(shares)-slices.Min(shares) > tolerance || slices.Min(shares) == 0 {
		c.w.Failf("uneven-spread", "after a restart, the backends get %v of %d long-lived clients", shares, size)
	}
}
