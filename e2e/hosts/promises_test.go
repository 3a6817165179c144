//go:build linux

package hosts

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	healingTime = 15 * time.Second
	// steadyTime is longer than a cluster that flaps stays whole.
	steadyTime = 10 * time.Second
)

// poll calls check until it succeeds or the time is up, and returns its last result.
func poll(within time.Duration, check func() error) error {
	for began := time.Now(); ; {
		waited := time.Since(began)
		if err := check(); err == nil || waited >= within {
			return err
		}
		time.Sleep(min(200*time.Millisecond+waited/10, within-waited))
	}
}

// checkWhole asks each member whether it is linked to the other, and sends clients to both.
func (c *cell) checkWhole() error {
	for _, h := range c.hosts {
		var cluster api.Cluster
		if err := h.query("cluster", &cluster); err != nil {
			return err
		}
		var up []string
		for _, m := range cluster.Members {
			if m.State == "up" && m.Linked && m.Figures != nil {
				up = append(up, m.ID)
			}
		}
		if len(up) != len(c.hosts) {
			return fmt.Errorf("%s has the members %v", h, up)
		}
		if err := h.checkTargets("/chat", c.hosts...); err != nil {
			return err
		}
	}
	return nil
}

// checkTargets compares the active targets of the balancer at path with want.
func (h *host) checkTargets(path string, want ...*host) error {
	var balancers api.List[api.BalancerURI]
	if err := h.query("balancer", &balancers); err != nil {
		return err
	}
	var active []string
	for _, b := range balancers.Items {
		for _, target := range b.Targets {
			if target.State == "active" && strings.HasSuffix(b.URI, path) {
				active = append(active, target.URI)
			}
		}
	}
	slices.Sort(active)
	if !slices.EqualFunc(active, want, func(uri string, at *host) bool { return strings.Contains(uri, at.name) }) {
		return fmt.Errorf("%s has the targets %v, want %v", h, active, want)
	}
	return nil
}

// joins counts how often the members have seen each other come online.
func (c *cell) joins() (n int) {
	for _, h := range c.hosts {
		n += strings.Count(h.process.Text(0), "is now online")
	}
	return n
}

// wantWhole requires the cluster to become whole within the limit, and to stay so.
func (c *cell) wantWhole() {
	began := time.Now()
	for {
		c.require("healing", poll(c.limit-time.Since(began), func() error {
			if err := c.checkWhole(); err != nil {
				return err
			}
			return c.checkServes()
		}))
		healed, before := time.Since(began), c.joins()
		if healed > c.limit {
			c.require("healing", fmt.Errorf("it took %v", healed))
		}
		if !harness.Holds(steadyTime, func() bool { return c.joins() != before }) && c.checkWhole() == nil {
			c.t.Logf("whole after %.1f s", healed.Seconds())
			return
		}
		if time.Since(began) > c.limit {
			c.require("healing", fmt.Errorf("the cluster still flaps after %v", c.limit))
		}
	}
}

// wantHealed holds the members to every promise, after that many changes of the victim's network. An operator's reload
// must then break none of them.
func (c *cell) wantHealed(changes int) {
	c.wantWhole()
	c.wantBystanders()
	c.victim.wantReloads(0, changes)
	c.partner.wantReloads(0, 0)
	c.partner.wantCleanBill()

	c.addBystanders()
	before := c.victim.reloads()
	if out, err := c.victim.kzfast("reload"); err != nil {
		c.require("reload", fmt.Errorf("%w: %s", err, out))
	}
	c.require("healing after a reload", poll(c.limit, c.checkWhole))
	c.require("healing after a reload", poll(c.limit, c.checkServes))
	c.wantBystanders()
	c.victim.wantReloads(before+1, before+1)
}

func (h *host) wantReloads(least, most int) {
	harness.Holds(h.c.limit, func() bool { return h.reloads() >= least })
	if n := h.reloads(); n < least || n > most {
		h.c.require("reloads", fmt.Errorf("%s has had %d, want %d to %d", h, n, least, most))
	}
}

var (
	// doctorFault matches a row of doctor's table that reports a fault, with its continuation lines.
	doctorFault = regexp.MustCompile(`(?m)^\S.*?  (warning|critical)  .*(\n .*)*`)
	// machineFault matches the checks that depend on the limits and the load of the machine that runs the test.
	machineFault = regexp.MustCompile(`^(files|memory|gossip slow)\b`)
)

// doctor returns the faults that kzfast doctor prints, in order, each on one line.
func (h *host) doctor() (faults []string, err error) {
	out, err := h.kzfast("doctor")
	if !strings.Contains(out, "CHECK") {
		return nil, fmt.Errorf("doctor on %s: %v: %s", h, err, out)
	}
	for _, row := range doctorFault.FindAllString(out, -1) {
		if !machineFault.MatchString(row) {
			faults = append(faults, strings.Join(strings.Fields(row), " "))
		}
	}
	return faults, nil
}

// wantCleanBill requires doctor to find no fault with any member.
func (h *host) wantCleanBill() {
	h.c.require("diagnosis", poll(h.c.limit, func() error {
		faults, err := h.doctor()
		for _, f := range faults {
			if h.c.staleAddr == "" || !strings.Contains(f, h.c.staleAddr+":") {
				return fmt.Errorf("doctor on %s blames a healthy cluster: %s", h, f)
			}
		}
		return err
	}))
}

// wantDiagnosis requires the first line of doctor to match cause, and none of the wrong causes.
func (h *host) wantDiagnosis(cause string, wrong ...string) {
	h.c.require("diagnosis", poll(2*h.c.limit, func() error { // old evidence has to expire first
		faults, err := h.doctor()
		if err != nil {
			return err
		}
		says := func(pattern string) bool { return regexp.MustCompile(pattern).MatchString(faults[0]) }
		if len(faults) == 0 || !says(cause) || slices.ContainsFunc(wrong, says) {
			return fmt.Errorf("doctor on %s reports %q, want %q first", h, faults, cause)
		}
		h.c.t.Logf("doctor on %s: %s", h, faults[0])
		return nil
	}))
}

// wantAlarm requires an alarm that matches pattern, which may be delayed by so much.
func (h *host) wantAlarm(pattern string, delay time.Duration) {
	h.c.require("alarm", poll(delay+h.c.limit, func() error {
		_, alarms, err := h.get("/api/v1/alarms")
		if err == nil && !regexp.MustCompile(pattern).Match(alarms) {
			return fmt.Errorf("%s has no %q in %s", h, pattern, alarms)
		}
		return err
	}))
}
