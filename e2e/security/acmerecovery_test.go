//go:build linux

package security

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// DNS fails for longer than a new member would otherwise wait before it is ready, alone.
//
//ci:slow
func TestACMEClusterWaitsForDNS(t *testing.T) {
	t.Parallel()
	const seed = "members.example.test"
	host := acmeHosts[0]
	c := harness.NewACMECluster(t, 0, host)
	first, zone := c.Members[0], c.UseDNS("attempts:1")
	zone.Set(seed, first.IP)
	run := func(i int) *harness.Member {
		cluster := harness.Elements("name", "c", "accept", c.Members[i].ID(), "connect", strings.Replace(first.ID(), first.IP, seed, 1))
		return c.Run(i, "<cluster>"+cluster+c.Settings+"</cluster>"+c.Services(host))
	}
	serial := c.AwaitSame(host, run(0))

	zone.SetModes(harness.DNSFails, harness.DNSFails)
	m := run(1)
	// Lookups come at most every 240 ms, one for each of the two servers, and the first member makes one every few seconds.
	began := zone.Queries(seed)
	harness.Eventually(t, harness.Patience, func() bool { return zone.Queries(seed) > began+40 }, "the seed is not looked up again")
	m.WantReady("", http.StatusServiceUnavailable)
	zone.SetModes(harness.DNSWorks, harness.DNSWorks)
	m.WantReady("", http.StatusOK)
	if got := c.Serial(m, host); got != serial {
		t.Errorf("the new member is ready with certificate %q, want %s", got, serial)
	}
	c.WantOrders(1)
}
