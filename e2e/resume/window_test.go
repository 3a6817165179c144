//go:build linux

package resume

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// IDs make these events seven times as large, so that one full read would exceed the window by itself.
func TestBurstForAnAbsentClientFitsTheWindow(t *testing.T) {
	t.Parallel()
	const window, count = 256 << 10, 10000
	s := newScriptedSite(t)
	r, b := s.open("GET", acceptEvents)
	b.send <- "data: first\n\n"
	id := r.want("data: first\nid: ID\n\n")
	s.awaitAbsence(r)
	var burst strings.Builder
	for n := range count {
		fmt.Fprintf(&burst, "data: %d\n\n", n)
	}
	b.send <- burst.String()
	harness.Eventually(t, harness.Patience, func() bool { return s.gauge("gateway_resumable_kept_bytes") >= window }, "the window is not full")
	if kept := s.gauge("gateway_resumable_kept_bytes"); kept > window+16_000 {
		t.Errorf("%v bytes are kept for a window of %d", kept, window)
	}
	r = s.request("GET", id)
	for n := range count {
		r.want(fmt.Sprintf("data: %d\nid: ID\n\n", n))
	}
}
