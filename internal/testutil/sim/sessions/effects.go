//go:build linux

package sessions

import (
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// This file requires that an action has its effect. The comparison with a direct connection would pass one that does nothing.

const (
	// effectTime is how long an action may take to reach an end that reads at once.
	effectTime = time.Second
	// exitTime is what a stop may take beyond its deadline: a second for the last Close frames, and five to end the process.
	exitTime = 6 * time.Second
	// libraryTime is how long a library tries to return, or to finish its upload, before it tells its application of the end.
	libraryTime = 5 * time.Second
)

// checkEffects finds an operator's action, or a backend's rejection of a request, that has had no effect or a late one.
func (c *comparison) checkEffects(o *scenario.Outcome) {
	for _, e := range c.ends() {
		switch {
		case c.isRemoval():
			e.checkNothingPasses(o)
			e.checkEnded(o, "not-removed-", c.removalDue())
		case c.Is("event", "drain", "stop"):
			e.checkEnded(o, "not-drained-", c.deadline()+effectTime)
			e.checkGoingAway(o)
		}
	}
	if c.Is("event", "stop") && c.subject.exitAt > c.deadline()+exitTime {
		o.Failf("stop-overdue", "the stop took %v", c.subject.exitAt-c.subject.eventAt)
	}
	c.checkRejection(o)
}

// isRemoval reports whether the event takes the client's session away.
func (c *comparison) isRemoval() bool {
	return c.Is("event", "kick", "revocation") && !c.hitsOnlyConnection()
}

// removalDue returns when a removal must have taken effect. A revocation gives a request a second to finish.
func (c *comparison) removalDue() time.Duration {
	due := c.subject.eventAt + effectTime
	if c.Is("event", "revocation") && c.Is("client", "request") {
		due += time.Second
	}
	return due
}

// hitsOnlyConnection reports whether the operator acts on a gateway in front of the one that has a resumable session.
func (c *comparison) hitsOnlyConnection() bool {
	isInFront := c.Is("path", "tiers", "relay") && c.Is("target", front) && !c.Is("event", "revocation")
	return isInFront && c.Is("client", "resumable")
}

// checkNothingPasses finds an end that has got a message which was begun after the removal.
func (e *end) checkNothingPasses(o *scenario.Outcome) {
	if extra := e.handled - e.other.begunBefore(e.removalDue()); extra > 0 {
		o.Failf("passed-after-removal-"+e.script.name, "the %s got %d bytes that were sent after the %s; it %v", e.script.name, extra, e.Get("event"), e.account)
	}
}

// begunBefore returns the length of the messages that e began to send before t, including one whose write failed.
func (e *end) begunBefore(t time.Duration) int {
	total := e.sentBefore(t)
	if total == e.sent() && e.wasHeldUp {
		total += e.script.size(len(e.sends))
	}
	return total
}

// isAttentive reports whether e is connected, and reads whatever arrives at once.
func (e *end) isAttentive() bool {
	return !e.script.hasFault() && e.script.pace == pace{} && e.restartAt == 0
}

// checkEnded finds an attentive end whose session has lasted beyond a time.
func (e *end) checkEnded(o *scenario.Outcome, symptom string, due time.Duration) {
	if !e.isAttentive() || e.hitsOnlyConnection() {
		return
	}
	if e.isRemoval() && e.other.closedAt != 0 && e.other.endedAt() < e.subject.eventAt { // nobody was left to remove
		return
	}
	if !e.isClient() && !e.other.answersAtOnce() { // the backend may be told only after the client has answered
		return
	}
	if e.Is("event", "drain") && e.hasCodes() && e.hasEndedBy(due) { // a drain lets a closing handshake take its time
		return
	}
	if e.Is("event", "drain") { // a drain still hands the last messages over to a backend that was restarting
		due = max(due, e.resumedAt+effectTime)
	}
	if e.other.carrier == "websocket" && e.other.script.manner == "vanishes" && e.isInMessage() { // that frame never ends
		due += silenceTimeout
	}
	if e.Is("event", "stop") && e.hasEndedBy(due) { // a closing handshake lasts until the exit
		due = max(due, e.subject.exitAt+transitTime)
	}
	if e.carrier == "tcp" && e.Is("path", "hop", "tiers", "tunnel") { // the other gateway sees only a failed write
		due += writerLinger
	}
	if e.carrier == "resumable" || e.carrier == "emulated" {
		due += libraryTime
	}
	if e.Is("frames", "slow-frame", "slow-fragments") { // a Close frame follows the frame under way
		due += stallTime
	}
	if e.verdict == untold || e.toldAt > due {
		o.Failf(symptom+e.script.name, "the %s was still in its session at %v, after the %s; it %v", e.script.name, due, e.Get("event"), e.account)
	}
}

// isInMessage reports whether e lacks the end of a message that the other end has begun.
func (e *end) isInMessage() bool { return e.missing() > 0 || e.other.wasHeldUp }

func (e *end) answersAtOnce() bool { return e.isAttentive() && e.script.manner == "answers" }

// checkGoingAway finds a WebSocket that a drain or a stop has closed with another code than 1001.
func (e *end) checkGoingAway(o *scenario.Outcome) {
	hasCodesAllTheWay := e.hasCodes() && !e.hitsOnlyConnection()
	if e.Is("backend", "tcp") && e.Is("target", back) {
		hasCodesAllTheWay = e.Is("path", "relay") && e.isClient()
	}
	if !hasCodesAllTheWay || !e.isAttentive() || e.hasEndedBy(e.endedAt()) || e.other.hasEndedBy(e.endedAt()) {
		return
	}
	if !e.isClient() && !e.other.answersAtOnce() { // the backend gets the client's answer
		return
	}
	if e.isResetAsTransfer() {
		return
	}
	if e.verdict != goingAway {
		o.Failf("not-going-away-"+e.script.name, "the %s did not close the %s with 1001; it %v", e.Get("event"), e.script.name, e.account)
	}
}

// hasEndedBy reports whether e had closed or failed of its own accord by t.
func (e *end) hasEndedBy(t time.Duration) bool {
	hasClosed := e.closedAt != 0 && e.closedAt <= t
	hasFailed := e.faultAt != 0 && e.faultAt <= t
	return hasClosed || hasFailed
}

// checkRejection finds a client that lacks the response of a backend which has left without reading the upload.
func (c *comparison) checkRejection(o *scenario.Outcome) {
	if !c.Is("response", "rejects") || c.wasInterrupted() || c.control.client.verdict != orderly {
		return
	}
	if client := &c.subject.client; client.verdict != orderly || client.handled < c.subject.backend.sent() {
		o.Failf("rejection-lost", "the client %v; directly, it %v", client, &c.control.client)
	}
}
