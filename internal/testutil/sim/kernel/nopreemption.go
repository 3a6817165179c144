//go:build linux && !simulation

package kernel

import "math/rand/v2"

// Preempt needs the overlay.
func (*Host) Preempt(*rand.Rand) (stop func()) { return func() {} }
