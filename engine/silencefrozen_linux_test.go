package engine

import (
	"testing"

	"golang.org/x/sys/unix"
)

// A frozen peer with a small receive buffer drops the data in flight, but answers each retransmission. Linux takes
// half a minute to reach these states, so the test starts from what it then reports.
func TestFrozenPeerIsNotSilent(t *testing.T) {
	const timeout = 26_112 // milliseconds, after seven backoffs
	const late = timeout + 2048
	for name, tt := range map[string]struct {
		retransmits uint8
		window      uint32
		sent, heard uint32 // milliseconds ago
		wantSilent  bool
	}{
		"the timer is late":                     {retransmits: 1, sent: late, heard: late},
		"the timer is late, the window is open": {retransmits: 7, window: 1024, sent: late, heard: late},
		"the answer is on its way":              {retransmits: 1, sent: 20, heard: timeout/2 + 20},
		"one answer is lost":                    {retransmits: 1, sent: 9000, heard: timeout/2 + 9000},

		"the host is gone":                        {retransmits: 7, window: 1024, sent: 20, heard: timeout, wantSilent: true},
		"the same, if Linux reports no window":    {retransmits: 7, sent: 20, heard: timeout, wantSilent: true},
		"the same, if only a FIN is being resent": {retransmits: 7, window: 1024, sent: 31_000, heard: 31_000, wantSilent: true},
	} {
		state := ackStateOf(&unix.TCPInfo{
			State: unix.BPF_TCP_FIN_WAIT1, Unacked: 1, Backoff: 7, Rto: timeout * 1000,
			Retransmits: tt.retransmits, Snd_wnd: tt.window,
			Last_data_sent: tt.sent, Last_ack_recv: tt.heard, Last_data_recv: 60_000,
		})
		// A conn becomes a suspect a few seconds after the peer's latest answer.
		suspect := suspicion{ackTracker: ackTracker{last: state}}
		suspect.isRefuted(state, uint32((state.age-stalledAfter)/tick))
		if suspect.wasSilent != tt.wantSilent {
			t.Errorf("%s: silent is %t, want %t", name, suspect.wasSilent, tt.wantSilent)
		}
	}
}
