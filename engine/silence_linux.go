package engine

import (
	"time"

	"golang.org/x/sys/unix"
)

const reportsAcks = true

func sysAckState(fd int) ackState {
	var info unix.TCPInfo
	if !sysTCPInfo(fd, &info) {
		return ackState{}
	}
	return ackStateOf(&info)
}

func ackStateOf(info *unix.TCPInfo) ackState {
	heard := min(info.Last_ack_recv, info.Last_data_recv)
	state := ackState{
		established: awaitsPeer(info),
		zeroWindow:  info.Unacked == 0 && info.Notsent_bytes > 0 && info.Snd_wnd < info.Snd_mss,
		hasUnsent:   info.Notsent_bytes > 0,
		inFlight:    info.Unacked > 0,
		overdue:     info.Probes > 1,
		age:         time.Duration(heard) * time.Millisecond,

		pureAcks: info.Segs_in - info.Data_segs_in, acked: info.Bytes_acked, received: info.Bytes_received,
	}
	if isResending(info) {
		state.resent = time.Duration(info.Last_data_sent) * time.Millisecond
		// A receiver that is short of memory drops data, but answers each retransmission. That of a bare FIN leaves
		// Last_data_sent unchanged, but is no older than the longest gap.
		isUnanswered := state.age >= min(state.resent, longestResendGap(info))+tick
		state.overdue = state.overdue || isUnanswered
	}
	return state
}

// isResending reports whether the kernel retransmits because of loss. Retransmissions into a closed window are probes
// of a peer that does not read. Linux backs them off without counting them, and keeps the count of an earlier loss. The
// window alone cannot tell, since Linux before 5.4 reports none.
func isResending(info *unix.TCPInfo) bool {
	probesWindow := info.Snd_wnd == 0 && info.Backoff > info.Retransmits
	return info.Retransmits > 0 && !probesWindow
}

// longestResendGap is the longest time until the next retransmission. Linux's timer wheel rounds a timeout up by as
// much as 8/63 of its length.
func longestResendGap(info *unix.TCPInfo) time.Duration {
	timeout := time.Duration(info.Rto) * time.Microsecond
	return timeout + timeout/7
}

// awaitsPeer reports whether a connected peer may still send, or has something to acknowledge. Otherwise it may have
// closed its socket, and a probe would draw a reset.
func awaitsPeer(info *unix.TCPInfo) bool {
	switch info.State {
	case unix.BPF_TCP_ESTABLISHED, unix.BPF_TCP_FIN_WAIT1, unix.BPF_TCP_FIN_WAIT2:
		return true
	case unix.BPF_TCP_CLOSE_WAIT, unix.BPF_TCP_CLOSING, unix.BPF_TCP_LAST_ACK:
		return info.Unacked > 0
	}
	return false
}

// sysProbeOften has the kernel send a keepalive probe each second while the connection is quiet.
func sysProbeOften(fd int) {
	const mostProbes = 127 // Options.StallTimeout still decides when the kernel gives up
	_ = sysKeepAlive(fd, 1, 1, mostProbes)
}
