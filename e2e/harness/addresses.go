//go:build linux

package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// Every test has addresses of its own, so that it meets no other test, no other run and no gateway of this machine:
//
//	127.a.b.0/24   the network of a fleet; a run claims all that begin with 127.a
//	224.2.a.b      its multicast group
//	e2e-127.a.b    the name of its cluster
//	port           one that nobody has on any address, below those that the kernel gives to clients
//
// The sockets and files of operators are in the folder of the run (see ownRuntime).
var taken struct {
	sync.Mutex
	blocks []net.Listener // one for each 127.a of this run
	block  int            // the a of the latest
	last   int            // and its latest network
	ports  []net.Listener // one claim for each port of this run
}

// FreeNetwork is the first three bytes of a loopback network that nobody else on this machine uses.
func FreeNetwork(t *testing.T) string {
	t.Helper()
	taken.Lock()
	defer taken.Unlock()
	if taken.block == 0 || taken.last == 250 {
		taken.block, taken.last = claimBlock(t), 0
	}
	taken.last++
	return fmt.Sprintf("127.%d.%d", taken.block, taken.last)
}

// claimBlock takes the networks that begin with 127.a until this process ends: runs agree by a socket that is named
// after them, and is as wide as loopback addresses are.
func claimBlock(t *testing.T) int {
	t.Helper()
	for a := 64; a < 250; a++ {
		if claim, err := net.Listen("unix", fmt.Sprintf("@kzfast-e2e-127.%d", a)); err == nil {
			taken.blocks = append(taken.blocks, claim)
			return a
		}
	}
	t.Fatal("other runs have all loopback networks")
	return 0
}

// groupOf is the multicast group of a network.
func groupOf(network string) string { return strings.Replace(network, "127.", "224.2.", 1) }

// FreePort is a port that is free on every address and that no test has had, in this process or in another that still runs.
func FreePort() int {
	taken.Lock()
	defer taken.Unlock()
	for range 1000 {
		port := 12000 + rand.N(20000)
		claim, err := net.Listen("unix", fmt.Sprintf("@kzfast-e2e-port-%d", port))
		if err != nil {
			continue
		}
		if l, err := net.Listen("tcp4", fmt.Sprintf("0.0.0.0:%d", port)); err == nil {
			closeListener(l)
			taken.ports = append(taken.ports, claim)
			return port
		}
		claim.Close()
	}
	panic("no free port")
}

// closeListener closes a TCP listener and frees its port at once. Close alone does not: a process that another test is
// starting holds a copy of every socket until its exec.
func closeListener(l net.Listener) {
	if raw, err := l.(*net.TCPListener).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RDWR) })
	}
	_ = l.Close()
}
