//go:build linux

package security

import (
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/scenario"
)

// smallBuffer is a receive buffer that leaves the unread bytes in the gateway and its kernel.
const smallBuffer = 8 << 10

// Clients of every service type, and backends, that stall near the end for longer than a close lingers get every byte.
func TestStalledReaders(t *testing.T) {
	t.Parallel()
	stall := func(name string, left int) scenario.ReadPace {
		return scenario.ReadPace{Name: name, From: len(scenario.Megabyte()) - left, Stall: 7 * time.Second, Buffer: smallBuffer}
	}
	queued, inKernel := stall("the rest is queued", 180<<10), stall("the rest is in the kernel", 50<<10)
	r := scenario.NewSlowRig(t, queued, inKernel)
	r.AddSlowBackends(queued)
	r.AddSlowBackends(inKernel)
	r.Start()
	r.Run(t, scenario.WantMegabyte)
}

// The send timeout resets the clients that read nothing, and none that reads too slowly for the kernel to report it.
func TestSendTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 5 * time.Second
	slow := scenario.ReadPace{Name: "slow", From: 850 << 10, To: 910 << 10, Rate: 8 << 10, Buffer: smallBuffer / 2}
	never := scenario.ReadPace{Name: "never reads", Buffer: smallBuffer}
	r := scenario.NewSlowRig(t, slow, never)
	r.Start("kz:send.timeout", timeout.String())
	r.Run(t, func(t *testing.T, pace scenario.ReadPace, socket *net.TCPConn, read func() ([]byte, error)) {
		if pace == slow {
			scenario.WantMegabyte(t, pace, socket, read)
		} else if !scenario.IsReset(socket, timeout+harness.Patience/2) {
			t.Error("not reset")
		}
	})
	r.Outer.WaitFor("kz:send.timeout", 0, harness.Patience)
	harness.Eventually(t, harness.Patience, func() bool { return r.SendTimeouts() == len(r.Cases)/2 }, "the metric does not count %d cuts", len(r.Cases)/2)
}
