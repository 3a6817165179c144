//go:build linux

package sessions

import (
	"cmp"
	"slices"
	"time"
)

// This file has the terms in which the oracles and the exceptions describe an end.

const (
	transitTime       = 50 * time.Millisecond // for which a message may be on its way to the gateway
	closeTimeout      = 5 * time.Second       // the default of kz:ws.close.timeout
	downstreamTimeout = 10 * time.Second      // of KAAZING's library, for the head of its downstream
	libraryTimeout    = 30 * time.Second      // of our library, for the answer to its close
	bodyTimeout       = 30 * time.Second      // for a stall in a request body
	responseTimeout   = 60 * time.Second      // the default of kz:response.timeout

	hostBytes    = 2 * peerBufferBytes // that a peer's host can acknowledge, with those in the application's read buffer
	windowBytes  = 256 << 10           // the default of kz:client.window
	gatewayBytes = 2 << 20             // that a gateway holds in two sockets and its queue
)

func (e *end) bothEnds() (client, backend *end) {
	if e.isClient() {
		return e, e.other
	}
	return e.other, e
}

func (e *end) isLibrary() bool { return e.carrier == "resumable" || e.carrier == "emulated" }

func (e *end) hasOnlyBytes() bool { return e.carrier == "tcp" || e.Is("client", "request") }

func (e *end) isSlow() bool { return e.script.pace != pace{} }

func (e *end) crawls() bool { return e.script.pace.bytesPerSecond == crawlRate }

// uploadsBehindDownload reports whether e finds the window updates for its upload only between the frames of a response.
func (e *end) uploadsBehindDownload() bool {
	return e.isClient() && e.Is("http", "2") && e.Is("response", "early")
}

// mayAnswerLate reports whether e may need longer for its input than a closing handshake lasts. That allows for a moderately
// slow end, unless KAAZING's library, a removal or a stop has less patience. Many messages of a TCP end can arrive as one.
func (e *end) mayAnswerLate() bool {
	p := e.script.pace
	isTooSlow := p.pause > 0 || e.crawls() || p.perMessage > 0 && (e.isClient() || e.other.carrier == "tcp")
	isHurried := e.other.carrier == "emulated" && e.missing() == 0 || e.wasRevoked() || e.Is("event", "stop") && e.carrier == "tcp"
	return isTooSlow && (e.hasCodes() || e.isLibrary()) || e.isSlow() && isHurried
}

// closingBeganAt returns when an end or an operator first began to end the session, or the horizon.
func (e *end) closingBeganAt() time.Duration {
	began := min(cmp.Or(e.closedAt, horizon), cmp.Or(e.other.closedAt, horizon))
	if e.wasInterrupted() {
		began = min(began, e.subject.eventAt)
	}
	return began
}

// hasSeenFailure reports whether e was told of anything but a regular end, by its verdict or by a failed write to its socket.
func (e *end) hasSeenFailure() bool {
	return e.verdict != untold && !e.verdict.isRegular() || e.wasRefused
}

// hasFailedSince reports whether e has seen a failure at t or later. A backend that has handed over and gets no further
// connection shares the fate of its client.
func (e *end) hasFailedSince(t time.Duration) bool {
	if e.restartAt != 0 {
		return e.other.hasSeenFailure() && max(e.restartAt, e.other.toldAt) >= t
	}
	isFailure := e.verdict.isFailure() || e.verdict == goingAway && e.missing() > 0 && e.toldAt > e.deadline()-time.Second
	return isFailure && e.toldAt >= t
}

// isAtRest reports whether e could be closed in order at once: it has messages, has not closed, and is not in the middle of
// one. A frame to a client is finished first, unless another is under way from it.
func (e *end) isAtRest() bool {
	switch {
	case e.hasOnlyBytes() || e.closedAt != 0:
		return false
	case e.isClient():
		return !e.isInMessage() || e.carrier != "resumable" && !e.other.isInMessage()
	}
	return !e.isInMessage() && !e.Is("path", "relay", "handover")
}

// flowsFreely reports whether each message passes the gateways as soon as it is sent.
func (e *end) flowsFreely() bool {
	hasLateBackend := e.delaysBackend() || e.Is("path", "handover")
	hasStall := e.Is("frames", "slow-frame", "slow-fragments") || e.Is("head", "slow")
	isReplying := e.script.replies && e.subject.eventAt < time.Duration(len(e.other.sends))*replyTime+transitTime
	return !e.isSlow() && !e.other.isSlow() && !hasLateBackend && !hasStall && !isReplying
}

// hasAllSentBefore reports whether e has every message that could have reached the gateway by t.
func (e *end) hasAllSentBefore(t time.Duration) bool {
	sender, d := e.other, deployment{plan: e.plan}
	if since := t - e.subject.eventAt; e.Is("event", "pause") && len(d.hosts()) > 1 && since >= 0 && since < d.pauseTime()+transitTime {
		t = e.subject.eventAt // One of two gateways has kept its input from the other since then.
		if e.beganAt > t {
			return sender.sentBefore(t)-e.handled <= gatewayBytes
		}
	}
	if sender.isStalledAt(t) {
		return true
	}
	due := sender.sentBefore(t - transitTime)
	if sender.isLibrary() && sender.isSlow() {
		due -= sender.outboxBytes()
	}
	return e.handled >= due
}

// isStalledAt reports whether the end of e's first message had yet to reach a gateway at t.
func (e *end) isStalledAt(t time.Duration) bool {
	return e.carrier != "tcp" && e.script.dialect.stallsAt > 0 && len(e.sends) > 0 && t < e.sends[0].at+stallTime+transitTime
}

// hasNothingToConfirm reports whether e has closed without having sent a message.
func (e *end) hasNothingToConfirm() bool {
	return e.closedAt != 0 && e.script.isCloser && e.sent() == 0
}

// closesAlone reports whether e has closed, and a gateway may answer in place of the other end: e has nothing to confirm, or
// only one of the two ends has Close frames.
func (e *end) closesAlone() bool {
	isTranslated := (e.carrier == "tcp") != (e.other.carrier == "tcp")
	return e.closedAt != 0 && (isTranslated || e.hasCodes() && e.hasNothingToConfirm())
}

// hasCodeSentByOther reports whether the verdict of e is a code that the other end has chosen.
func (e *end) hasCodeSentByOther() bool {
	if e.other.script.manner == "other-code" {
		return e.verdict == otherCode
	}
	return e.other.closedAt != 0 && e.verdict == e.other.script.code
}

// isAbsent reports whether e is a resumable client that has lost its connection, so that its gateway answers for it.
func (e *end) isAbsent() bool {
	isCutOff := e.wasInterrupted() && e.hitsOnlyConnection() && e.verdict.isFailure()
	return e.carrier == "resumable" && (e.faultAt != 0 || isCutOff)
}

// isBehindTCPHop reports whether the host of an inner tier acknowledges bytes for e.
func (e *end) isBehindTCPHop() bool {
	return !e.isClient() && e.carrier == "tcp" && e.Is("path", "tiers") && e.other.carrier != "resumable"
}

// bufferedBytes returns how much can be acknowledged on behalf of e without having reached its application.
func (e *end) bufferedBytes() int {
	const (
		textRatio          = 10       // by which compression shrinks a marked stream, at most
		initialWindowBytes = 64 << 10 // of HTTP/2
	)
	n := hostBytes
	switch {
	case e.carrier == "resumable": // It reads a window ahead, and all that comes while a write is blocked.
		n += 2*hostBytes + e.other.outboxBytes() + max(e.other.sentBefore(e.blockedUntil)-e.handled, 0)
		if e.other.script.dialect.deflates && !e.Is("payload", "random") {
			n += (textRatio - 1) * windowBytes
		}
	case e.carrier == "emulated" && e.script.pace.pause > 0: // It receives without a limit.
		n = streamBytes
	case e.isClient() && e.Is("http", "2") && e.Is("window", "small"):
		n += initialWindowBytes + smallWindowBytes
	case e.isBehindTCPHop():
		n = gatewayBytes
	case e.carrier == "tcp" && e.script.manner == "half-closes" && (e.isClient() || e.other.isSlow()): // Its FIN crosses the close.
		n = gatewayBytes
	}
	return n
}

// outboxBytes returns how much of e's messages fits into a window, which always takes one whole message.
func (e *end) outboxBytes() int { return windowBytes + slices.Max(append([]int{0}, e.script.sizes...)) }
