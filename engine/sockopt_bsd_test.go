//go:build darwin || dragonfly || freebsd || openbsd

package engine

// wantStallTimeout is 0, since these systems have no such option.
const wantStallTimeout = 0

func stallTimeoutOf(int) (int, error) { return 0, nil }
