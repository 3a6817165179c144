//go:build dragonfly || openbsd

package engine

// sysUnacked returns 0: these systems do not tell. Only what the kernel takes from the queue counts as progress.
func sysUnacked(int) int { return 0 }
