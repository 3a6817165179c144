package engine

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// connectFrom connects a new socket, which stays open until the test ends, and returns its local address.
func connectFrom(t *testing.T, s *Sources, to netip.AddrPort) (netip.AddrPort, error) {
	t.Helper()
	fd := testkit.Must(streamSocket(unix.AF_INET))
	t.Cleanup(func() { sysClose(fd) })
	err := s.Connect(fd, to)
	return addrPort(testkit.Must(unix.Getsockname(fd))), err
}

func idleListener(t *testing.T, addr string) netip.AddrPort {
	t.Helper()
	ln := testkit.Must(net.Listen("tcp", addr))
	t.Cleanup(func() { _ = ln.Close() })
	return netip.MustParseAddrPort(addr)
}

func TestEachSourceHasAllPortsForEachDestination(t *testing.T) {
	t.Parallel()
	const ports = 20
	testkit.WithPorts(t, 40000, 40000+ports-1, func() {
		if got := EphemeralPorts().Size; got != ports {
			t.Errorf("%d ephemeral ports, want %d", got, ports)
		}
		missing := netip.MustParseAddr("192.0.2.1")
		s := &Sources{Addrs: []netip.Addr{netip.MustParseAddr("127.0.0.2"), missing, netip.IPv6Loopback(), netip.MustParseAddr("127.0.0.3")}}
		for _, to := range []netip.AddrPort{idleListener(t, "127.0.0.1:2001"), idleListener(t, "127.0.0.1:2002")} {
			for i := range 2 * ports {
				if _, err := connectFrom(t, s, to); err != nil {
					t.Fatalf("connection %d to %s: %v", i+1, to, err)
				}
			}
			if _, err := connectFrom(t, s, to); !errors.Is(err, syscall.EADDRNOTAVAIL) {
				t.Errorf("past the last port: %v, want EADDRNOTAVAIL", err)
			}
		}
	})
}

// A kernel that takes an odd port only after all even ones scans half of the range for each connect from then on.
func TestOddPortsAreUsedFromTheStart(t *testing.T) {
	t.Parallel()
	if r := EphemeralPorts(); r.Fast < r.Size {
		t.Skip("needs Linux 6.8")
	}
	testkit.WithPorts(t, 40000, 40199, func() {
		to, odd := idleListener(t, "127.0.0.1:2001"), 0
		for range 100 {
			odd += int(testkit.Must(connectFrom(t, new(Sources), to)).Port() % 2)
		}
		if odd == 0 {
			t.Error("the first half of the connections has only even ports")
		}
	})
}

func TestExhaustedSourceIsSkippedForAWhile(t *testing.T) {
	t.Parallel()
	var s Sources
	to, attempts := netip.MustParseAddrPort("127.0.0.1:2001"), 0
	for range 1000 {
		err := s.Try(to, func(netip.Addr) error { attempts++; return syscall.EADDRNOTAVAIL })
		if !errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Fatalf("got %v, want EADDRNOTAVAIL", err)
		}
	}
	if attempts > 100 {
		t.Errorf("%d of 1000 connects have searched the ports", attempts)
	}
	succeed := func(netip.Addr) error { return nil }
	if err := s.Try(netip.MustParseAddrPort("127.0.0.1:2002"), succeed); err != nil {
		t.Errorf("another destination: %v", err)
	}
	testkit.Eventually(t, "the source is tried again", func() bool { return s.Try(to, succeed) == nil })
}

func TestKernelsThatScanEvenPortsFirst(t *testing.T) {
	for release, want := range map[string]bool{"5.15.0-91-generic": true, "6.1.0-59-amd64": true, "6.8.0": false, "6.12.9+deb12": false, "7.0": false} {
		if got := scansEvenPortsFirst(release); got != want {
			t.Errorf("%s: %v, want %v", release, got, want)
		}
	}
}

// The kernel reports both with EADDRNOTAVAIL.
func TestDisabledIPv6IsToldFromALackOfPorts(t *testing.T) {
	t.Parallel()
	testkit.WithPorts(t, 40000, 40000, func() {
		const setting = "/proc/sys/net/ipv6/conf/lo/disable_ipv6"
		if state, _ := os.ReadFile(setting); string(state) != "0\n" {
			t.Skip("needs IPv6")
		}
		to := idleListener(t, "[::1]:2001")
		for i, want := range []error{nil, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT} {
			if i == 2 {
				if err := os.WriteFile(setting, []byte("1"), 0); err != nil {
					t.Fatal(err)
				}
			}
			fd := testkit.Must(streamSocket(unix.AF_INET6))
			t.Cleanup(func() { sysClose(fd) })
			if err := new(Sources).Connect(fd, to); !errors.Is(err, want) {
				t.Errorf("connect %d: %v, want %v", i+1, err, want)
			}
		}
	})
}
