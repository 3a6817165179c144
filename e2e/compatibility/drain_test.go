//go:build linux

package compatibility

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestReleasesTakeTheClientsOfADrainWithoutABalancer(t *testing.T) {
	t.Parallel()
	old := harness.Latest.Program(t)
	r := harness.NewRig(t, 2)
	m := r.Members[0]
	m.Install(harness.Kzfast(t))
	r.Members[1].Install(old)
	r.RunCluster(harness.Elements("service", harness.Elements("name", "echo", "accept", "ws://{balancer}/echo", "type", "echo")+harness.Options("tcp.bind", "{ip}:{port}")))
	clients := r.NewTalkers(30, 100*time.Millisecond)
	harness.Eventually(t, harness.Patience, func() bool { _, err := m.Try("drain", "--wait"); return err == nil }, "the drain is refused")
	if clients.Hear(); clients.Look().Moved == 0 {
		t.Error("no client has moved")
	}

	m.Upgrade(harness.Kzfast(t), old) // with its ports closed
	m.Operate(old, "undrain")
	c, err := harness.Open(harness.Plain, m.Addr(), r.URI())
	if err != nil {
		t.Fatalf("after a rollback in mid-drain: %v", err)
	}
	_ = c.Close()
}
