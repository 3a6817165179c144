package proxy

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// These thresholds tell a graceful shutdown whether a TCP stream is busy or idle. They need not fit every protocol: a
// stream mistaken for a bulk transfer only delays the shutdown, and an undetected transfer ends in a visible failure.
const (
	// A stream carries a transfer if transferBytes pass within transferWindow.
	transferBytes  = 64 << 10
	transferWindow = time.Second
	// transferPause is the longest pause within a transfer. It covers senders that write once a second, and a retransmission.
	transferPause = 2 * time.Second
	// idleTime is the silence after which a stream is idle.
	idleTime = 5 * time.Second
)

// A trafficMeter measures the recent traffic of a byte stream, in both directions together. Times are in the ticks of
// the worker. The zero value stands for a stream that has carried nothing.
type trafficMeter struct {
	activeAt    uint32 // when bytes last passed
	transferAt  uint32 // when the stream last qualified as a transfer
	windowAt    uint32
	windowBytes int32 // bytes forwarded in the current measuring window
	wasActive   bool
	wasTransfer bool
}

// add counts n bytes that pass now.
func (m *trafficMeter) add(now uint32, n int) {
	m.activeAt, m.wasActive = now, true
	if session.DurationOf(now-m.windowAt) > transferWindow {
		m.windowAt, m.windowBytes = now, 0
	}
	m.windowBytes += int32(min(n, transferBytes))
	if m.windowBytes >= transferBytes {
		m.markTransfer(now)
	}
}

// markTransfer records that the stream carries a transfer now.
func (m *trafficMeter) markTransfer(now uint32) {
	*m = trafficMeter{activeAt: now, transferAt: now, windowAt: now, wasActive: true, wasTransfer: true}
}

func (m *trafficMeter) isTransfer(now uint32) bool {
	return m.wasTransfer && session.DurationOf(now-m.transferAt) < transferPause
}

func (m *trafficMeter) isIdle(now uint32) bool {
	return !m.wasActive || session.DurationOf(now-m.activeAt) >= idleTime
}
