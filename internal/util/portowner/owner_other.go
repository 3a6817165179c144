//go:build !linux

package portowner

import "net/netip"

// Of finds nobody: only Linux says who has an address.
func Of(string, netip.AddrPort) (Process, bool) { return Process{}, false }

// NamesCallers says whether Caller works here.
const NamesCallers = false

// Caller finds nobody.
func Caller(there, here netip.AddrPort) (uid uint64, ok bool) { return 0, false }
