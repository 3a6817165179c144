package proxy

import "github.com/kzfast/kzfast/internal/session"

// A streamState says how a drain ends a TCP stream. The states are the rows of the table "TCP streams" in
// docs/reference/websocket-proxying.md.
type streamState uint8

const (
	// A busy stream is in a transfer, or waits for the reply to one. It goes on, and is reset at the deadline.
	streamBusy streamState = iota
	// An active stream is reset, because its reader might take a FIN for the end of the data.
	streamActive
	// A silent download has only ever carried the backend's bytes, among them a transfer. Its client is reset, because
	// the file may be incomplete. Its backend is dismissed, because it may be a feed that began with a snapshot.
	streamSilentDownload
	// An idle stream gets a FIN. An end that may only have paused is dismissed; see [streamSide.maySendMore].
	streamIdle
	// A stream at rest gets a FIN, because its protocol shows a cut by itself, or because one direction has ended.
	streamAtRest
)

// checkState returns the state of the stream now.
func (s *byteStream) checkState() streamState {
	switch now := s.p.w.Ticks(); {
	case s.isTransferring(), s.isOpen() && s.awaitsReply(now):
		return streamBusy
	case s.p.hasClientClosed(), !s.hasBackend() && s.p.state != stateIdle:
		return streamActive
	case s.isDatabase:
		return streamAtRest
	case !s.traffic.isIdle(now), s.traffic.hasUnansweredUpload():
		return streamActive
	}
	return s.idleState()
}

// idleState returns the state of a silent stream. One that has only ever carried an upload or a transfer, in one
// direction, may merely be paused, and its receiver would take a FIN for the end of the file.
func (s *byteStream) idleState() streamState {
	if !s.isOpen() || !s.hasBackend() {
		return streamAtRest
	}
	flowedUp, flowedDown := !session.WasSentNothing(s.p.backend), !session.WasSentNothing(s.p.client)
	switch {
	case isBytes(s.p.backend) && streamOf(s.p.backend).HasEOF(): // The client has its FIN, and endBoth resets the backend.
		return streamAtRest
	case flowedUp && flowedDown, !flowedUp && !s.traffic.hadTransfer():
		return streamIdle
	case !flowedUp:
		return streamSilentDownload
	}
	return streamActive
}

// CheckTransfer reports whether a drain should wait for the stream.
func (s *byteStream) CheckTransfer() bool { return s.checkState() == streamBusy }

// isTransferring reports whether a bulk transfer is in progress. Queued bytes count as a transfer until transferPause
// after they were last seen. s may be nil.
func (s *byteStream) isTransferring() bool {
	if s == nil || !s.isOpen() {
		return false
	}
	now := s.p.w.Ticks()
	if s.hasBacklog() {
		s.traffic.markTransfer(now)
	}
	return s.traffic.isTransfer(now)
}

// hasBacklog reports whether bytes are queued at this gateway, or may be at the other end of a WebSocket.
func (s *byteStream) hasBacklog() bool {
	p := s.p
	if p.early != nil || p.client.HasBacklog() {
		return true
	}
	// A client that has half-closed may wait long for its reply. A database client that has closed is gone.
	return s.hasBackend() && (p.backend.HasBacklog() || s.isCloseUnanswered() && !s.isDatabase)
}

// awaitsReply reports whether the backend may be about to respond to the client's upload or close.
func (s *byteStream) awaitsReply(now uint32) bool {
	return s.traffic.awaitsReply(now) || s.isCloseUnanswered() && s.traffic.wasActiveWithin(replyTime, now)
}

// isCloseUnanswered reports whether the client's close was forwarded to a backend, one side is a WebSocket, and the
// backend has yet to acknowledge the close. A half-close that follows no data needs no acknowledgment.
func (s *byteStream) isCloseUnanswered() bool {
	p := s.p
	if !s.hasBackend() || !s.hasClientFinished() || p.passesFINs(p.backend) {
		return false
	}
	return !s.passesHalfClose() || !session.WasSentNothing(p.backend)
}
