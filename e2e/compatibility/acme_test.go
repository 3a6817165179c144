//go:build linux

package compatibility

import (
	"errors"
	"os"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const acmeHost = "gw.example.com"

// mixedACMECluster returns a cluster that does not run yet, in which old has release installed and the others have this tree.
// others[0] can be rolled back.
func mixedACMECluster(t *testing.T, release string) (c *harness.ACMECluster, old *harness.Member, others []*harness.Member) {
	t.Helper()
	c = harness.NewACMECluster(t, 0, acmeHost)
	old, others = c.Members[0], c.Members[1:]
	old.Install(release)
	others[0].Install(harness.Kzfast(t))
	return c, old, others
}

// The latest release takes part in the election, and certificates travel in both directions and survive a rollback.
func TestReleasesShareACMECertificates(t *testing.T) {
	t.Parallel()
	release, tree := harness.Latest.Program(t), harness.Kzfast(t)
	c, old, others := mixedACMECluster(t, release)
	// A member that cannot lock orders nothing, so the certificate is one that this release has written.
	if err := errors.Join(os.MkdirAll(c.Storage(old), 0o700), os.WriteFile(c.Storage(old)+"/locks", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	c.Serve(acmeHost)
	serial := c.AwaitSame(acmeHost, c.Members...)
	c.CA.Kill()
	c.Replace(old)
	for _, m := range others {
		m.Terminate()
	}
	for _, m := range others {
		c.Replace(m)
	}
	others[0].Upgrade(tree, release)
	if got := c.AwaitSame(acmeHost, c.Members...); got != serial {
		t.Errorf("the members serve certificate %s, want %s", got, serial)
	}
	c.WantOrders(1)
}
