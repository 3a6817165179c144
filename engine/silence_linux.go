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
	heard := min(info.Last_ack_recv, info.Last_data_recv)
	return ackState{
		established: awaitsPeer(&info),
		zeroWindow:  info.Unacked == 0 && info.Notsent_bytes > 0 && info.Snd_wnd < info.Snd_mss,
		hasUnsent:   info.Notsent_bytes > 0,
		inFlight:    info.Unacked > 0,
		// A receiver that is short of memory drops data, but answers each retransmission. That of a bare FIN leaves
		// Last_data_sent unchanged, but is no older than the retransmission timeout.
		overdue: info.Probes > 1 || info.Retransmits > 0 && heard >= min(info.Last_data_sent, info.Rto/1000)+uint32(tick.Milliseconds()),
		age:     time.Duration(heard) * time.Millisecond,
		resent:  time.Duration(uint32(min(info.Retransmits, 1))*info.Last_data_sent) * time.Millisecond,

		pureAcks: info.Segs_in - info.Data_segs_in, acked: info.Bytes_acked, received: info.Bytes_received,
	}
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
