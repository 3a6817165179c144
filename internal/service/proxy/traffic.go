package proxy

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
)

// These thresholds tell a graceful shutdown what a TCP stream is doing. They need not fit every protocol: a stream
// mistaken for a bulk transfer only delays the shutdown, and an undetected transfer ends in a visible failure.
const (
	// A stream carries a transfer if transferBytes pass within transferWindow.
	transferBytes  = 64 << 10
	transferWindow = time.Second
	// transferPause is the longest pause within a transfer. It covers senders that write once a second, and a
	// retransmission.
	transferPause = 2 * time.Second
	// replyTime is how long a drain waits for the reply to an upload, or to a client's close.
	replyTime = 5 * time.Second
	// idleTime is how long a stream must be silent to count as idle.
	idleTime = 5 * time.Second
)

// A trafficMeter measures the recent traffic of a byte stream. Times are in the ticks of the worker. The zero value
// stands for a stream that has carried nothing.
type trafficMeter struct {
	turn        turn
	transfer    moment // transfer is when the stream last qualified as a bulk transfer.
	windowAt    uint32
	windowBytes int32 // windowBytes counts the bytes forwarded in both directions since windowAt.
}

// A turn is a run of data from one end of the stream, without any data from the other end in between.
type turn struct {
	last       moment // last is when the turn's latest bytes were forwarded.
	upload     moment // upload is when the turn was last part of a bulk transfer. It is unset for the backend's turns.
	fromClient bool
	isTransfer bool // The turn has carried a bulk transfer.
	isBatch    bool // The client has resumed an upload after a pause, so it does not wait for replies.
}

// A moment is the time of an event. The zero value means that the event has not happened.
type moment struct {
	tick  uint32
	isSet bool
}

func momentAt(tick uint32) moment { return moment{tick, true} }

func (m moment) isWithin(d time.Duration, now uint32) bool {
	return m.isSet && session.DurationOf(now-m.tick) < d
}

// add records that n bytes were forwarded at the tick now.
func (m *trafficMeter) add(now uint32, n int, fromClient bool) {
	if fromClient != m.turn.fromClient {
		m.beginTurn(now, fromClient)
	}
	if m.turn.upload.isSet && !m.wasActiveWithin(transferPause, now) {
		m.turn.isBatch = true
	}
	m.turn.last = momentAt(now)
	if session.DurationOf(now-m.windowAt) > transferWindow {
		m.windowAt, m.windowBytes = now, 0
	}
	m.windowBytes += int32(min(n, transferBytes))
	switch {
	case m.windowBytes >= transferBytes:
		m.markTransfer(now)
	case m.turn.upload.isSet && m.isTransfer(now): // The wait for a reply starts after the tail of the upload.
		m.turn.upload = momentAt(now)
	}
}

func (m *trafficMeter) beginTurn(now uint32, fromClient bool) {
	if m.awaitsReply(now) { // The reply may come in pieces, so it continues the transfer.
		m.transfer = momentAt(now)
	}
	m.turn = turn{fromClient: fromClient}
}

// markTransfer records that the stream carries a transfer now.
func (m *trafficMeter) markTransfer(now uint32) {
	m.transfer, m.turn.last, m.turn.isTransfer = momentAt(now), momentAt(now), true
	m.windowAt, m.windowBytes = now, 0
	if m.turn.fromClient {
		m.turn.upload = momentAt(now)
	}
}

func (m *trafficMeter) isUnused() bool { return !m.turn.last.isSet }

func (m *trafficMeter) isTransfer(now uint32) bool { return m.transfer.isWithin(transferPause, now) }

// awaitsReply reports whether the client has just uploaded something, and has received nothing since.
func (m *trafficMeter) awaitsReply(now uint32) bool {
	return m.turn.upload.isWithin(replyTime, now) && !m.turn.isBatch
}

func (m *trafficMeter) wasActiveWithin(d time.Duration, now uint32) bool {
	return m.turn.last.isWithin(d, now)
}

func (m *trafficMeter) isIdle(now uint32) bool { return !m.wasActiveWithin(idleTime, now) }

func (m *trafficMeter) hadTransfer() bool { return m.transfer.isSet }

// hasUnansweredUpload reports whether the backend has been silent since a transfer from the client, however old.
func (m *trafficMeter) hasUnansweredUpload() bool { return m.turn.upload.isSet }
