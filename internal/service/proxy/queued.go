package proxy

import (
	"time"

	"github.com/kzfast/kzfast/internal/pacing"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A TCP client that waits in the queue is read from, so that the queue learns when it gives up; see
// [upstream.Admission.ClientClosed].

const (
	// maxQueuedInput is how many bytes of a queued client are buffered before reading stops.
	maxQueuedInput = 64 << 10
	// maxOrphans bounds, per loop, the queued clients that have disconnected and left data behind. No connection limit
	// counts them.
	maxOrphans = 256
)

// isQueuedStream reports whether the client is a TCP stream that has been queued and still has no backend.
func (p *pair) isQueuedStream() bool {
	return isBytes(p.client) && p.hasWaited && !p.isConnected()
}

// readsEarly reports whether to keep reading and buffering the client's input while it has no backend. That lets the
// gateway answer pings during a change of backend, and notice when a queued TCP client disconnects.
func (p *pair) readsEarly() bool {
	if p.handover != nil {
		return len(p.early.B) <= p.s.o.MaxPending
	}
	return p.isQueuedStream() && len(p.early.B) <= maxQueuedInput && len(p.s.pools[p.w.Index].orphans) < maxOrphans
}

// beginWait marks the client as queued for a backend. It resumes reading from a paused TCP client, to notice a
// disconnect.
func (p *pair) beginWait() {
	p.state, p.hasWaited = stateQueued, true
	if p.clientPaused && p.early != nil && p.isQueuedStream() && p.readsEarly() {
		p.clientPaused = false
		p.client.Resume()
	}
}

// clockMillis is [clock] in a size that fits into the padding of a pair. It wraps around.
func clockMillis() uint32 { return uint32(clock().Milliseconds()) }

// silence returns the time since the queued client last sent data. If the client seems to have left and the backend has
// replied, it returns the time since the first reply.
func (p *pair) silence() time.Duration {
	return time.Duration(clockMillis()-p.earlyAt) * time.Millisecond
}

// noteClosed tells the queue that a waiting client has given up. A close right after the client's last data does not
// count, because it merely marks the end of an upload.
func (p *pair) noteClosed() {
	if p.awaitsReset() { // The client has reset the connection, so the backend's reply was wasted.
		p.lease.Admission().RecordWastedReply()
	}
	if p.early != nil && p.isQueuedStream() && !p.hasGivenUp && p.silence() >= pacing.MaxQueueDelay {
		p.hasGivenUp = p.lease.Admission().ClientClosed()
	}
}

// noteReply handles the backend's first data for a client that was queued. If the client has sent a FIN, its reaction
// to this data shows whether it is still there: a half-closed client acknowledges the data, and a disconnected client
// responds with a reset.
func (p *pair) noteReply() {
	backend := streamOf(p.backend)
	p.hasWaited, p.hasGivenUp = false, p.hasGivenUp && backend != nil
	if backend != nil {
		p.lease.Admission().Replied()
	}
	if p.hasGivenUp {
		p.earlyAt = clockMillis()
		backend.SetTimeout(session.Tick)
	}
}

// awaitsReset reports whether a reply was sent to a client that has probably disconnected, so that a TCP reset is
// expected.
func (p *pair) awaitsReset() bool {
	return p.hasGivenUp && !p.hasWaited && p.client != nil && !p.isCutOff()
}

// maxResetWait is how long to watch for a TCP reset after replying to a client that has probably disconnected.
const maxResetWait = time.Second

// checkReset polls whether the client has reset the connection in response to the reply. It runs in each tick while
// awaitsReset is true.
func (p *pair) checkReset(client, backend *session.Stream) {
	switch {
	case client.WasReset():
		p.lease.Admission().RecordWastedReply()
	case client.Connection().Sending() && p.silence() < maxResetWait:
		backend.SetTimeout(session.Tick)
		return
	}
	p.hasGivenUp = false
	if backend.HasEOF() {
		p.closeClient(wsproto.CodeNormal, "")
	} else {
		p.watchHalfClosedClient()
	}
}
