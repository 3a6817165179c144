//go:build dragonfly || freebsd || openbsd

package engine

// allowLateOptions does nothing, because only macOS refuses SO_LINGER on a socket that has been shut down.
func allowLateOptions(int) {}
