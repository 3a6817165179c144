//go:build linux

package sessions

import (
	"slices"
	"time"
)

// An exception is a way in which a session through a gateway may differ from a direct connection. It suspends some of the
// comparisons, and never the oracle of silent losses.
type exception struct {
	name    string
	rules   []string // that it suspends
	applies func(e *end) bool
}

var exceptions = []exception{
	{"told-of-action", []string{masked, wrongCode}, (*end).isToldOfAction},
	{"cut-by-action", []string{lost, cut}, (*end).isCutByAction},
	{"overtaken-by-close", []string{lost}, (*end).isOvertaken},
	{"told-of-discard", []string{cut}, (*end).isToldOfDiscard},
	{"timed-out", []string{lost, cut}, (*end).hasTimedOut},
	{"answered-by-buffers", []string{falseSuccess, masked}, (*end).isAnsweredByBuffers},
	{"no-failure-to-tell", []string{masked, wrongCode}, (*end).hasNoFailureToTell},
	{"held-up", []string{late}, (*end).isHeldUp},
}

// exceptionFor returns the first exception that suspends a rule for e, or nil.
func (e *end) exceptionFor(rule string) *exception {
	for i, x := range exceptions {
		if slices.Contains(x.rules, rule) && x.applies(e) {
			return &exceptions[i]
		}
	}
	return nil
}

// isToldOfAction reports whether an operator has ended the session, and e has got the code of that action, or the one with
// which the other end has answered or crossed it.
func (e *end) isToldOfAction() bool {
	if !e.wasInterrupted() || e.toldAt < e.subject.eventAt {
		return false
	}
	mayLookRegular := e.wasRevoked() && e.isClient() || !e.hasCodes() || !e.other.hasCodes()
	return e.verdict == goingAway || e.hasCodeSentByOther() || mayLookRegular && (e.verdict == normal || e.verdict == orderly)
}

// isCutByAction reports whether an action has ended the session with a failure because no orderly end was possible. A removal
// waits for nothing that is under way. A drain cuts only what has no Close frames; checkStream says when.
func (e *end) isCutByAction() bool {
	if !e.wasInterrupted() || !e.hasFailedSince(e.subject.eventAt) {
		return false
	}
	isOnlyOneToTell := e.carrier == "tcp" && !e.other.hasCodes() && e.missing() == 0
	return e.isStreamAtTarget() || e.hitsOnlyConnection() || isOnlyOneToTell || e.wasRevoked() && (e.verdict == revoked || !e.isAtRest())
}

// isOvertaken reports whether e lacks only bytes that a close has overtaken: its own, if that does not wait for the other end,
// or that of an action. Bytes that were sent earlier may be lost only from a backlog that the close does not wait for.
func (e *end) isOvertaken() bool {
	isOvertakenAt := func(t time.Duration, dropsBacklog bool) bool {
		return e.hasAllSentBefore(t) || dropsBacklog && e.other.sentBefore(t)-e.handled <= gatewayBytes
	}
	switch at := e.subject.eventAt; {
	case e.hasStoppedReading():
		return true
	case e.closesAlone() && isOvertakenAt(e.closedAt, e.isSlow() && e.other.hasSeenFailure()):
		return true
	case e.wasRevoked():
		return isOvertakenAt(at, !e.flowsFreely())
	case e.wasDrained() && (e.isClient() || e.isStreamAtTarget()):
		return isOvertakenAt(at, e.toldAt > (at+e.deadline())/2)
	case e.wasDrained() && e.other.carrier == "resumable": // A Write that waits for the window fails with the session's end.
		return e.other.verdict != untold && e.handled >= e.other.written()
	}
	return false
}

// isToldOfDiscard reports whether e has got a failure because a close has overtaken its bytes.
func (e *end) isToldOfDiscard() bool {
	mayHaveCrossed := e.other.closesAlone() && e.other.sent() == 0
	return mayHaveCrossed || e.other.missing() > 0 && e.other.isOvertaken()
}

// hasTimedOut reports whether the session has failed openly, and not before a limit had run out.
func (e *end) hasTimedOut() bool {
	due := e.earliestTimeout() - time.Second
	looksComplete := e.missing() > 0 && (e.other.isConfirmed() || e.hasOnlyBytes() && e.verdict == orderly)
	return !looksComplete && (e.hasFailedSince(due) || e.other.hasFailedSince(due))
}

// earliestTimeout returns when the first limit may end a session of working ends. Congestion alone never does.
func (e *end) earliestTimeout() time.Duration {
	client, backend := e.bothEnds()
	due := horizon
	limit := func(applies bool, t time.Duration) {
		if applies {
			due = min(due, t)
		}
	}
	limit(e.wasDrained() || e.endsHTTP2() && e.Is("event", "upgrade"), e.deadline())
	limit(client.mayAnswerLate() || backend.mayAnswerLate(), e.closingBeganAt()+closeTimeout)
	limit(client.carrier == "resumable" && backend.isSlow() && backend.missing() == 0, e.closingBeganAt()+libraryTimeout)
	limit(client.carrier == "request" && client.handled == 0 && backend.direct.toldAt > responseTimeout-slack, responseTimeout)
	limit(client.carrier == "emulated" && client.handled == 0 && client.crawls(), downstreamTimeout)
	limit(client.uploadsBehindDownload() && client.crawls() && backend.sent() >= crawlRate*int(bodyTimeout.Seconds()), bodyTimeout)
	return due
}

// isAnsweredByBuffers reports whether the other end has failed with bytes that its host or library had acknowledged, and
// which a close has therefore confirmed. A WebSocket answers for itself, unless it does so with a bare FIN.
func (e *end) isAnsweredByBuffers() bool {
	o := e.other
	hasSentFIN := o.script.manner == "half-closes"
	hasFailedLater := (o.script.manner != "vanished" || o.isBehindTCPHop()) && (o.isFaulty() || e.wasInterrupted())
	isAnsweredFor := e.closedAt != 0 && hasFailedLater && o.carrier != "websocket" && !(e.hasOnlyBytes() && o.hasOnlyBytes())
	return (hasSentFIN || isAnsweredFor || o.isAbsent()) && o.missing() <= o.bufferedBytes()
}

// hasNoFailureToTell reports whether e may see a regular end although the other end has failed: the carrier of e knows no
// other, the failure was a FIN between two messages, or the session was complete for e.
func (e *end) hasNoFailureToTell() bool {
	o := e.other
	knowsNoFailure := e.carrier == "emulated" || e.carrier == "events"
	passesFIN := o.script.manner == "half-closes" && (o.carrier == "tcp" || e.carrier == "tcp" && e.missing() == 0)
	isRelayedAsFIN := e.Is("path", "relay") && e.carrier == "tcp" && o.carrier == "websocket"
	hasWholeResponse := o.script.response == "ends-early" && e.handled == o.script.dialect.length
	isUnusedBackend := !e.isClient() && e.carrier == "tcp" && o.carrier != "tcp" && o.sent()+o.handled == 0
	needsNoAnswer := e.hasNothingToConfirm() || e.closesAlone() && o.carrier == "events" || isUnusedBackend
	isAnsweredAtOnce := needsNoAnswer && (e.verdict == e.script.code || !e.hasCodes())
	return knowsNoFailure || passesFIN || isRelayedAsFIN || hasWholeResponse || isAnsweredAtOnce
}

// isHeldUp reports whether e has waited for a timeout of an end that has stopped working without a sign, or for an end that
// can send only as fast as it reads.
func (e *end) isHeldUp() bool {
	o := e.other
	isStuck := o.isFaulty() && o.script.manner != "resets" && o.closedAt == 0 && (o.missing() > hostBytes || o.missing() > 0 && o.carrier == "tcp")
	isPaced := o.isSlow() && (o.isLibrary() || o.uploadsBehindDownload()) && e.verdict != untold
	return isStuck || isPaced || o.isFaulty() && o.isLibrary() || e.endsHTTP2() && e.Is("event", "upgrade") && e.hasTimedOut()
}
