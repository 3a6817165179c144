//go:build darwin || dragonfly || freebsd || openbsd

package engine

import "golang.org/x/sys/unix"

// useAllPorts and deferPortChoice do nothing: these systems have no such options.
func useAllPorts(int)     {}
func deferPortChoice(int) {}

// EphemeralPorts reads the system's current range.
func EphemeralPorts() PortRange {
	r := PortRange{Setting: "net.inet.ip.portrange.first"}
	first, firstErr := unix.SysctlUint32(r.Setting)
	last, lastErr := unix.SysctlUint32("net.inet.ip.portrange.last")
	if firstErr == nil && lastErr == nil {
		r.Size = int(max(first, last)-min(first, last)) + 1
		r.Fast = r.Size
	}
	return r
}
