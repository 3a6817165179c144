// Package timers has the tests of whole gateways that mostly wait for a timer of the product. They run in virtual time, so
// they need the overlay:
//
//	internal/testutil/sim/go test ./internal/testutil/sim/timers
//
// Each test describes one case, with expectations of its own. Generated scenarios belong to the families instead.
package timers
