//go:build linux

package smoke

import (
	"fmt"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// An event stream whose client has left continues where it was when the client returns.
func TestRunTakesAGracePeriod(t *testing.T) {
	t.Parallel()
	network := harness.FreeNetwork(t)
	front := fmt.Sprintf("http://%s.1:%d/", network, harness.FreePort())
	harness.Start(t, harness.TestFolder(t), "gateway", nil, harness.Kzfast(t), "run", "--grace", "5m", "--front", front, "--behind", backend.TwoEvents(t, network+".2")).
		WaitFor(harness.Started, 0, harness.Patience)
	if next := backend.FirstEvent(t, front, "Last-Event-ID", backend.FirstEvent(t, front, "", "").ID); next.Data != "two" {
		t.Errorf("the return got %+v", next)
	}
}
