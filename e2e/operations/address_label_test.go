//go:build linux

package operations

import (
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestAddressLabel: an accept may name an address by its label, which KAAZING Gateway's
// files take for an interface.
func TestAddressLabel(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 1)
	if err := harness.IP("-n", l.Namespace(0), "addr", "add", l.Network+".9/24", "dev", "eth0", "label", "eth0:1"); err != nil {
		t.Fatal(err)
	}
	f := harness.NewFleet(t, harness.FleetSpec{Members: 1, Lab: l})
	port := harness.FreePort()
	m := f.Members[0]
	m.Conf.Services = []harness.ServiceElement{{Name: "echo", Type: "echo", Accepts: []string{fmt.Sprintf("tcp://[@eth0:1]:%d", port)}}}
	m.Start()
	c, err := l.Inside(0)(fmt.Sprintf("%s.9:%d", l.Network, port))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(harness.Patience))
	answer := make([]byte, 5)
	if _, err := io.WriteString(c, "hello"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, answer); string(answer) != "hello" {
		t.Errorf("%q, %v", answer, err)
	}
	if other, err := l.Inside(0)(fmt.Sprintf("%s.1:%d", l.Network, port)); err == nil {
		other.Close()
		t.Error("the interface's other address is open too")
	}
}
