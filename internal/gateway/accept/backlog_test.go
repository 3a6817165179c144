package accept

import (
	"net/netip"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

// A kernelBacklog is a connection whose whole backlog is in the kernel.
type kernelBacklog struct{ accepted }

func (kernelBacklog) Pending() int           { return 0 }
func (kernelBacklog) Backlog() (int64, bool) { return 7, true }

func TestBacklogShowsBehindAProxy(t *testing.T) {
	for name, conn := range map[string]accepted{
		"trusted proxy":  forwarded{accepted: kernelBacklog{}},
		"PROXY protocol": asClient(netip.MustParseAddrPort("192.0.2.1:1"), kernelBacklog{}),
	} {
		if mark, isBehind := (session.Layer{Transport: conn}).Backlog(); mark != 7 || !isBehind {
			t.Errorf("%s: got %d, %v; want 7, true", name, mark, isBehind)
		}
	}
}
