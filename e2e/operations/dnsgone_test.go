//go:build linux

package operations

import (
	"net"
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// Both lookups end with an NXDOMAIN for the bare name, so Go's resolver reports "no such host" for both.
func TestNameThatIsGoneGives502WhileFailingDNSKeepsItsAnswer(t *testing.T) {
	t.Parallel()
	r := harness.NewRig(t, 1)
	zone := r.UseDNS("ndots:5\nsearch first.test svc.test")
	ip, port, _ := net.SplitHostPort(harness.NewServer(t, r.Network+".100", serveAnything).Addr)
	services := ""
	for _, name := range []string{"failing", "gone"} {
		zone.Set(name+".svc.test", ip)
		services += harness.Svc(name, "http.proxy", "http", "/"+name+"/", "<connect>http://"+name+":"+port+"/</connect>", "")
	}
	m := r.Run(0, services)
	status := func(name string) int {
		res, err := http.Get("http://" + m.Addr() + "/" + name + "/")
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		return res.StatusCode
	}
	await := func(want int) {
		t.Helper()
		harness.Eventually(t, harness.Patience, func() bool {
			got := status("gone")
			if kept := status("failing"); kept != http.StatusOK {
				t.Fatalf("status %d while the name servers fail", kept)
			}
			return got == want
		}, "no status %d", want)
	}
	await(http.StatusOK)
	zone.Fail("failing.svc.test")
	zone.Set("gone.svc.test")
	m.Reload() // looks the names up, which would otherwise take 30 s
	await(http.StatusBadGateway)
	zone.Set("gone.svc.test", ip)
	await(http.StatusOK)
}
