//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

// A KeptPoller is the poller of a loop on its way into the new process, which then need not register each socket again.
type KeptPoller struct {
	FD int
	// Others are the loop's descriptors that are not simply conns registered for reading.
	Others []int
}
