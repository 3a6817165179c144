//go:build linux

package sessions

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// This file has the exceptions under which bytes can be lost although an end sees a success. Each says what the gateway
// cannot know, and bounds the loss.

const (
	hostBytes    = 2 * peerBufferBytes // that a peer's host can acknowledge, with those in the application's read buffer
	windowBytes  = 256 << 10           // the default of kz:client.window
	gatewayBytes = 2 << 20             // that a gateway holds in two sockets and its queue
)

// countSilentLoss counts an end that lacks bytes which the direct connection delivers, if nobody has learned of that.
func (e *end) countSilentLoss(o *scenario.Outcome) {
	switch {
	case e.checkDelivery() == "", e.wasInterrupted():
	case !e.verdict.isSuccess(), !e.other.verdict.isSuccess():
	case e.hasStoppedReading():
		o.Count("bytes unread by a client that had stopped reading, with a success at both ends")
	default:
		o.Count("bytes lost with a success at both ends, and no operator's action")
	}
}

// hasStoppedReading reports whether e has closed a carrier that takes no message afterwards: the client of an event stream
// closes its socket, and KAAZING's library discards its input. Their control speaks the backend's protocol, and reads on.
func (e *end) hasStoppedReading() bool {
	return e.isClient() && e.Is("client", "events", "emulated") && e.closedAt != 0
}

// hasAllSentBefore reports whether e has every message that could have reached the gateway by t.
func (e *end) hasAllSentBefore(t time.Duration) bool {
	sender := e.other
	if e.isHopPausedAt(t) {
		t = e.subject.eventAt
		if e.beganAt > t { // The paused gateway has the backlog that has built up while e was not connected.
			return sender.sentBefore(t)-e.handled <= gatewayBytes
		}
	}
	isStalled := sender.script.dialect.stallsAt > 0 && len(sender.sends) > 0 && t < sender.sends[0].at+stallTime+transitTime
	if isStalled {
		return true
	}
	due := sender.sentBefore(t - transitTime)
	if sender.isPacedLibrary() {
		due -= sender.outboxBytes()
	}
	return e.handled >= due
}

// isHopPausedAt reports whether one of two gateways was paused at t, and so kept its input from the other.
func (c *comparison) isHopPausedAt(t time.Duration) bool {
	d := deployment{plan: c.plan}
	since := t - c.subject.eventAt
	return c.Is("event", "pause") && len(d.hosts()) > 1 && since >= 0 && since < d.pauseTime()+transitTime
}

// readAheadBytes returns how much the library of the resumable client e may have received beyond what its application has
// handled. That is a window, and all that came while a write was blocked, since the backend might wait for its reader.
func (e *end) readAheadBytes() int {
	const textRatio = 10 // by which compression shrinks a marked stream, at most
	window := e.other.outboxBytes()
	if e.other.script.dialect.deflates && !e.Is("payload", "random") { // The gateway counts the backend's compressed bytes.
		window += (textRatio - 1) * windowBytes
	}
	return window + max(e.other.sentBefore(e.blockedUntil)-e.handled, 0)
}

// outboxBytes returns how much of e's messages fits into a window, which always takes one whole message.
func (e *end) outboxBytes() int { return windowBytes + slices.Max(append([]int{0}, e.script.sizes...)) }

// lacksMessagesBehindPromptAnswer reports whether e had nothing to confirm, and lacks only what was sent after its close.
// The gateway cannot know whether a peer that does not answer will send more.
func (e *end) lacksMessagesBehindPromptAnswer() bool {
	return e.hasNothingToConfirm() && e.hasAllSentBefore(e.closedAt)
}

// lacksUploadBehindInnerDrain reports whether the end with nothing to confirm was a draining inner gateway, while a slow library
// had yet to get its first message out. The outer gateway cannot know that a silent client is about to send.
func (e *end) lacksUploadBehindInnerDrain() bool {
	client := e.other
	isInnerDrain := e.wasDrained() && e.Is("target", back) && e.Is("path", "tiers", "tunnel")
	wasSilent := e.handled == 0 && client.handled == 0
	return isInnerDrain && wasSilent && client.isPacedLibrary() && !client.isConfirmed() && e.missing() <= client.outboxBytes()
}

// hasOutlastedLinger reports whether our library had closed, and was still reading from its own socket when the lingering
// close was over. It reports no failure, since it has sent nothing. The gateway cannot know how far it has read.
func (e *end) hasOutlastedLinger() bool {
	const lingerTime = 30 * time.Second
	isCrawlingCloser := e.carrier == "resumable" && e.hasNothingToConfirm() && e.script.pace.bytesPerSecond == crawlRate
	return isCrawlingCloser && e.toldAt-e.closedAt >= lingerTime && e.missing() <= peerBufferBytes
}

// lacksOnlyLateBytes reports whether e lacks only what a TCP end has sent after e's close. The gateway cannot know
// whether that end will reply, or will ever close.
func (e *end) lacksOnlyLateBytes() bool {
	return e.other.carrier == "tcp" && e.hasClosedOnTCP() && e.hasAllSentBefore(e.closedAt)
}

// hasClosedOnBacklog reports whether a slow client has closed while its TCP backend was congested, and has had its time for
// the backlog. The gateway cannot know whether that is the rest of a reply, or a feed without end.
func (e *end) hasClosedOnBacklog() bool {
	const backlogTime = 2 * time.Second
	isSlowCloser := e.isClient() && e.other.carrier == "tcp" && e.hasClosedOnTCP() && e.script.pace != pace{}
	return isSlowCloser && e.toldAt-e.closedAt >= backlogTime && e.handled >= hostBytes && e.missing() <= gatewayBytes
}

// hasHalfClosedOnWebSocket reports whether a TCP end lacks only what was sent after its FIN, which has become a Close frame.
// The gateway cannot know that it was only a half-close.
func (e *end) hasHalfClosedOnWebSocket() bool {
	return e.isBehindCloseFrame() && e.hasAllSentBefore(e.closedAt)
}

// isBehindCloseFrame reports whether e has sent a FIN that a gateway has passed on as the end of both directions.
func (e *end) isBehindCloseFrame() bool {
	endsHop := e.Is("path", "hop") && !e.isClient()
	return e.carrier == "tcp" && e.closedAt != 0 && (e.other.carrier != "tcp" || endsHop)
}

// isBackendOfFailedWebSocket reports whether a TCP backend has got a FIN, and only whole messages, from a client that has failed.
// Many clients leave without a Close frame, so the gateway cannot know that this one had more to send.
func (e *end) isBackendOfFailedWebSocket() bool {
	if e.carrier != "tcp" || e.isClient() {
		return false
	}
	if e.other.carrier == "tcp" {
		return e.isBehindCloseFrame()
	}
	return e.other.carrier != "websocket" || e.closedAt != 0 || !e.isInMessage()
}

// hasCrossedKickAnswer reports whether a backend's close has crossed the 1000 with which its client answered a kick at the
// outer gateway. The inner one cannot tell that from an answer to the backend, unless it has the kick's reason. The outer
// gateway adds that only if it has discarded messages, and the client has given no reason of its own.
func (e *end) hasCrossedKickAnswer() bool {
	client := e.other
	isBehindKick := !e.isClient() && e.Is("path", "tiers", "tunnel") && e.Is("target", front) && client.isToldOfKick()
	lacksReason := !e.Is("reason", "none") || client.handled >= e.sentBefore(client.toldAt)
	return isBehindKick && lacksReason && e.closedAt >= e.subject.eventAt
}

// isAnsweredByHost reports whether the host of an end without close codes had acknowledged all that it has not handled.
// The gateway cannot know that the application then fails, or is cut off.
func (e *end) isAnsweredByHost() bool {
	return e.hasClosedOnTCP() && e.other.hasFailedLater() && e.other.missing() <= e.other.acknowledgeableBytes()
}

// acknowledgeableBytes returns how much e's host can acknowledge while the application does not read. Go's HTTP/2 client
// also takes the window of its connection, which it adds to the initial one.
func (e *end) acknowledgeableBytes() int {
	const initialWindowBytes = 64 << 10
	if e.isClient() && e.Is("http", "2") && e.Is("window", "small") {
		return hostBytes + initialWindowBytes + smallWindowBytes
	}
	return hostBytes
}

// hasFailedLater reports whether e was there at the start, and has then stopped working or was cut off by an operator.
func (e *end) hasFailedLater() bool {
	return e.script.manner != "vanished" && (e.isFaulty() || e.wasInterrupted())
}

// isAnsweredByProxyHost is isAnsweredByHost for the inner tier, if the hop between the tiers is TCP.
func (e *end) isAnsweredByProxyHost() bool {
	isTCPHop := e.isClient() && e.Is("path", "tiers") && e.carrier != "resumable"
	hasFailed := e.other.isFaulty() || e.wasInterrupted()
	return isTCPHop && e.hasClosedOnTCP() && hasFailed && e.other.missing() <= gatewayBytes
}

// isAnsweredByLibrary reports whether a library has answered for messages that its application has then failed to handle.
// The gateway cannot know how far the application is.
func (e *end) isAnsweredByLibrary() bool {
	client := e.other
	if !client.isClient() || !e.Is("client", "emulated", "resumable") || e.closedAt == 0 || !client.hasFailedLater() {
		return false
	}
	if client.carrier == "resumable" {
		return client.missing() <= client.readAheadBytes()
	}
	receivesInPause := client.script.pace.pause > 0
	return client.missing() <= hostBytes || receivesInPause
}

// hasAbsentClient reports whether a resumable client had lost its connection when its backend was answered. The gateway keeps
// a window of messages for it, and cannot know that it will not return.
func (e *end) hasAbsentClient() bool {
	client := e.other
	if client.carrier != "resumable" {
		return false
	}
	wasAbsent := client.faultAt != 0 && (e.verdict == untold || client.faultAt <= e.toldAt)
	return (wasAbsent || client.hasNoWayBack()) && client.missing() <= client.readAheadBytes()+2*hostBytes
}

// lacksOutbox reports whether a resumable client was told of the end while its library still held messages, which the
// gateway has never seen.
func (e *end) lacksOutbox() bool {
	client := e.other
	if client.carrier != "resumable" || client.verdict.isFailure() || e.restartAt != 0 {
		return false
	}
	isConfirmed := client.isConfirmed() && !client.hasCrossedInnerDrain()
	wasOvertaken := client.closedAt == 0 || e.wasDrained()
	return !isConfirmed && wasOvertaken && e.missing() <= client.outboxBytes()
}
