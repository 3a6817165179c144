package proxy

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/overload"
	"github.com/kzfast/kzfast/wsproto"
)

// A TCP client that waits in the queue is read from, so that the queue learns when it gives up; see [upstream.Lease.ClientClosed].

const (
	// maxQueuedInput is how much of it is held before reading stops.
	maxQueuedInput = 64 << 10
	// maxLeaving bounds the clients of a loop that have left their data in the queue, where no limit on connections counts them.
	maxLeaving = 256
)

// isQueuedStream reports whether the client is a byte stream that has had to wait for the backend that it still lacks.
func (p *pair) isQueuedStream() bool {
	return isBytes(p.near) && p.hasWaited && !p.isConnected()
}

// readsEarly reports whether the client is read from although its input has to be held. One that has a handover needs its
// pings answered while it waits.
func (p *pair) readsEarly() bool {
	if p.handover != nil {
		return len(p.early.B) <= p.s.o.MaxPending
	}
	return p.isQueuedStream() && len(p.early.B) <= maxQueuedInput && len(p.s.pools[p.w.Index].leaving) < maxLeaving
}

// beginWait goes on reading a client that was paused for its first dial.
func (p *pair) beginWait() {
	p.state, p.hasWaited = stateQueued, true
	if p.nearPaused && p.early != nil && p.isQueuedStream() && p.readsEarly() {
		p.nearPaused = false
		p.near.Resume()
	}
}

// clockMillis is [clock] in a size that fits into the padding of a pair. It wraps around.
func clockMillis() uint32 { return uint32(clock().Milliseconds()) }

// silence returns the time since earlyAt.
func (p *pair) silence() time.Duration {
	return time.Duration(clockMillis()-p.earlyAt) * time.Millisecond
}

// noteClosed tells the queue that the client has closed, unless that has just ended its data, however long the upload took.
func (p *pair) noteClosed() {
	if p.awaitsReset() { // a write has met the reset
		p.lease.ReplyWasted()
	}
	if p.early != nil && p.isQueuedStream() && !p.hasGivenUp && p.silence() >= overload.MaxDelay {
		p.hasGivenUp = p.lease.ClientClosed()
	}
}

// noteReply follows the first data from the backend of a client that has waited. If that client has closed, the reply
// shows how: it is acknowledged after a half-close, and otherwise reset.
func (p *pair) noteReply() {
	far := streamOf(p.far)
	p.hasWaited, p.hasGivenUp = false, p.hasGivenUp && far != nil
	if far != nil {
		p.lease.Replied()
	}
	if p.hasGivenUp {
		p.earlyAt = clockMillis()
		far.SetTimeout(session.Tick)
	}
}

// awaitsReset reports whether a reply is on its way to a client that has probably given up.
func (p *pair) awaitsReset() bool {
	return p.hasGivenUp && !p.hasWaited && p.near != nil && !p.isCutOff()
}

// maxResetWait is how long after the reply a reset is looked for.
const maxResetWait = time.Second

// checkReset runs in each tick while awaitsReset is true.
func (p *pair) checkReset(near, far *session.Stream) {
	switch {
	case near.WasReset():
		p.lease.ReplyWasted()
	case near.Connection().Sending() && p.silence() < maxResetWait:
		far.SetTimeout(session.Tick)
		return
	}
	if p.hasGivenUp = false; far.HasEOF() {
		p.closeClient(wsproto.CodeNormal, "")
	} else {
		p.watchHalfClosedClient()
	}
}
