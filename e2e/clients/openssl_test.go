//go:build linux

package clients

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// openssl enters with both versions, at addr.
func (r *secureRig) openssl(t *testing.T, addr string) {
	t.Helper()
	harness.NewSClient(t, addr, r.authority, "-tls1_3").KeyUpdates()
	harness.NewSClient(t, addr, r.authority, "-tls1_2").Renegotiate()
}
