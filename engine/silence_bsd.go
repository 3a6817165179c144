//go:build darwin || dragonfly || freebsd || openbsd

package engine

// reportsAcks is false because these kernels do not tell when a peer has last acknowledged something.
const reportsAcks = false

func sysAckState(int) ackState { return ackState{} }

func sysProbeOften(int) {}
