package freeport

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
)

// Loopback returns the loopback address ip, or 127.0.0.1 on a machine that lacks it. Linux has all of 127.0.0.0/8;
// macOS and FreeBSD have only that one address.
func Loopback(ip string) string {
	if isMissingLoopback(ip) {
		return "127.0.0.1"
	}
	return ip
}

// NeedLoopback skips the test if one of hosts is a loopback address that this machine lacks.
func NeedLoopback(t testing.TB, hosts ...string) {
	t.Helper()
	for _, host := range hosts {
		if isMissingLoopback(host) {
			t.Skip("needs loopback addresses besides 127.0.0.1, as Linux has them")
		}
	}
}

func isMissingLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	if err != nil || !ip.Is4() || !ip.IsLoopback() {
		return false
	}
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: ip.AsSlice()})
	if err == nil {
		_ = c.Close()
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL)
}
