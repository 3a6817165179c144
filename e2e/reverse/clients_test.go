//go:build linux

package reverse

import (
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/perimeter"
)

// toldToReturn wants the clients closed as those of a service that restarts.
func toldToReturn(t *testing.T, list []*perimeter.Caller) {
	t.Helper()
	for _, c := range list {
		_ = c.SetDeadline(harness.Deadline())
		if code, err := c.Ends(); code != 1012 {
			t.Fatalf("a client of %s: close code %d, %v; want 1012", c.Inner, code, err)
		}
	}
}
