//go:build darwin || dragonfly || freebsd || openbsd

package engine

// boundKernel does nothing: these systems bound what they hold by themselves.
func boundKernel(int, *Options) error { return nil }

func grantedReceive(int) int { return 0 }

func sendInBulk(_, _ int, _ *Options, send func()) { send() }
