//go:build linux

package kernel

import (
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// Need skips a test unless it was built with the overlay.
func Need(t testing.TB) {
	t.Helper()
	if !Available {
		testkit.Slow(t) // make slow has the overlay
		t.Skip("needs the overlay: run it with internal/testutil/sim/go")
	}
}
