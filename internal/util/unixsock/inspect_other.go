//go:build !unix

package unixsock

// Inspect returns nil: a gateway does not run on this system, so the socket is on another host.
func Inspect(string) *Fault { return nil }
