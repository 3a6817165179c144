//go:build linux

package sessions

import "time"

// This file has the exceptions that only early traffic, fragments, early responses and HTTP/2 need.

// maxGatheredBytes is the size of the largest frame that a gateway forwards only when it is whole.
const maxGatheredBytes = 64 << 10

// wasStalledAtEvent reports whether e had yet to send the rest of its first message when the operator acted.
func (e *end) wasStalledAtEvent() bool {
	return e.carrier == "websocket" && e.script.dialect.stallsAt > 0 && e.subject.eventAt < stallTime
}

// lacksStalledMessage reports whether a drain has overtaken a message that was still on its way to the gateway.
// A frame that the gateway has begun to forward to a WebSocket must be finished.
func (e *end) lacksStalledMessage() bool {
	sender := e.other
	if !e.wasDrained() || !sender.wasStalledAtEvent() || e.handled >= sender.script.size(0) {
		return false
	}
	if !e.isClient() { // only an inner gateway behind a TCP hop cannot wait for the client's Close frame
		return e.carrier == "tcp" && e.Is("path", "tiers", "tunnel") && e.Is("target", back)
	}
	mayBeShort := sender.script.dialect.deflates && !e.Is("payload", "random")
	isForwarded := e.Is("frames", "slow-frame") && sender.script.size(0) > maxGatheredBytes && !mayBeShort
	return !isForwarded || !e.hasCodes()
}

// isRemovedBetweenFragments reports whether a resumable client could not be told why it was removed. That takes a message
// of the gateway, which cannot stand between the fragments of another.
func (e *end) isRemovedBetweenFragments() bool {
	hasFragments := e.other.carrier == "websocket" && e.other.script.dialect.fragments > 0
	return e.carrier == "resumable" && e.wasRevoked() && hasFragments && e.isInMessage()
}

// hasLostClientInFirstMessage reports whether the client of an event stream was lost before the gateway had an event for it.
// Such a client has no other way to close.
func (e *end) hasLostClientInFirstMessage() bool {
	stalls := e.carrier == "websocket" && e.script.dialect.stallsAt > 0
	if e.other.carrier != "events" || !stalls || len(e.sends) == 0 {
		return false
	}
	return e.other.faultAt > 0 && e.other.faultAt < e.sends[0].at+stallTime
}

// hasMissedDownstreamHead reports whether KAAZING's library has given up on the head of its downstream. Early messages can
// fill the TLS record of that head, which a crawling client needs 16 s to read.
func (e *end) hasMissedDownstreamHead() bool {
	const headTimeout = 10 * time.Second
	client := &e.subject.client
	isSlowToOpen := e.Is("client", "emulated") && e.Is("tls", "on") && e.Is("client-pace", "crawls") && !e.Is("begins", "connected")
	return isSlowToOpen && client.verdict == broken && client.handled == 0 && client.toldAt.Round(time.Second) == headTimeout
}

// hasCompleteResponse reports whether the gateway had taken all of a response before its backend failed.
func (e *end) hasCompleteResponse() bool {
	return e.other.script.response == "ends-early" && e.handled == e.other.script.dialect.length
}

// isEndedByUpgrade reports whether a stream of HTTP/2 has used up its time to finish in an upgrade (reference/reloads.md).
// A request must then fail openly.
func (e *end) isEndedByUpgrade() bool {
	if !e.endsHTTP2() || !e.Is("event", "upgrade") {
		return false
	}
	client := &e.subject.client
	hadItsTime := client.toldAt >= e.subject.eventAt+stopTimeout-time.Second
	isToldOpenly := client.verdict == broken || e.Is("client", "events")
	return hadItsTime && isToldOpenly
}

// waitsForWindowUpdates reports whether an upload over HTTP/2 has lasted as long as its slow client needed for an early
// response. The client finds the gateway's window updates only between the frames of that response.
func (e *end) waitsForWindowUpdates() bool {
	isDuplex := !e.isClient() && e.Is("http", "2") && e.Is("response", "early")
	return isDuplex && e.other.script.pace != pace{} && e.verdict != untold && e.handledAt <= e.other.handledAt+slack
}

// hasStalledForWindowUpdate reports whether such an upload has failed openly, because its client took longer to reach a window
// update than a request body may stall. The gateway cannot know how far the client has read.
func (e *end) hasStalledForWindowUpdate() bool {
	const bodyStallTime = 30 * time.Second
	client, backend := &e.subject.client, &e.subject.backend
	isDuplex := e.Is("http", "2") && e.Is("response", "early")
	isFarBehind := e.Is("client-pace", "crawls") && backend.sent() >= crawlRate*int(bodyStallTime.Seconds())
	return isDuplex && isFarBehind && client.verdict == broken && backend.toldAt >= bodyStallTime
}

// hasLostBackendBehindUpload reports whether a backend has vanished with a closed window, just before the end of an early response
// that it has completed in the control. The gateway cannot tell it from a backend that reads slowly.
func (e *end) hasLostBackendBehindUpload() bool {
	backend := e.other
	isIncomplete := backend.script.response == "ends-early" && backend.closedAt == 0 && backend.direct.closedAt != 0
	return isIncomplete && backend.script.manner == "vanishes" && backend.missing() > hostBytes
}
