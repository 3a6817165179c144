//go:build linux

package e2e

import (
	"net"
	"strings"
	"testing"
	"time"
)

// smallBuffer is a receive buffer that leaves the unread bytes in the gateway and its kernel.
const smallBuffer = 8 << 10

// Clients of every service type, and backends, that stall near the end for longer than a close lingers get every byte.
func TestStalledReaders(t *testing.T) {
	t.Parallel()
	stall := func(name string, left int) readPace {
		return readPace{name: name, from: len(megabyte()) - left, stall: 7 * time.Second, buffer: smallBuffer}
	}
	queued, inKernel := stall("the rest is queued", 180<<10), stall("the rest is in the kernel", 50<<10)
	r := newSlowRig(t, queued, inKernel)
	r.addSlowBackends(queued)
	r.addSlowBackends(inKernel)
	r.start()
	r.run(t, wantMegabyte)
}

// The send timeout resets the clients that read nothing, and none that reads too slowly for the kernel to report it.
func TestSendTimeout(t *testing.T) {
	t.Parallel()
	const timeout = 5 * time.Second
	slow := readPace{name: "slow", from: 850 << 10, to: 910 << 10, rate: 8 << 10, buffer: smallBuffer / 2}
	never := readPace{name: "never reads", buffer: smallBuffer}
	r := newSlowRig(t, slow, never)
	r.start("kz:send.timeout", timeout.String())
	r.run(t, func(t *testing.T, pace readPace, socket *net.TCPConn, read func() ([]byte, error)) {
		if pace == slow {
			wantMegabyte(t, pace, socket, read)
		} else if !isReset(socket, timeout+patience/2) {
			t.Error("not reset")
		}
	})
	r.outer.waitFor("kz:send.timeout", 0, patience)
	eventually(t, patience, func() bool { return r.sendTimeouts() == len(r.cases)/2 }, "the metric does not count %d cuts", len(r.cases)/2)
}

// sendTimeouts is the number of peers that the outer gateway has cut.
func (r *slowRig) sendTimeouts() int {
	for series, v := range r.outer.samples() {
		if strings.HasPrefix(series, "gateway_send_timeouts_total") {
			return int(v)
		}
	}
	return 0
}
