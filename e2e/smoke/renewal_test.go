//go:build linux

package smoke

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// TestCertificateRenewed replaces the certificate of a member with clients, as make soak
// DRILL=renew does with many.
func TestCertificateRenewed(t *testing.T) {
	t.Parallel()
	r := scenario.Renew(t, 40, 40, 2, 100*time.Millisecond)
	for _, err := range r.Lost {
		t.Errorf("a client that stayed: %v", err)
	}
	for _, err := range r.Refused {
		t.Errorf("a client that came: %v", err)
	}
	t.Logf("%d clients came; new certificates were used after %v", r.Entered, r.Delays)
}
