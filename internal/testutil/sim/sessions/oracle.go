//go:build linux

package sessions

import (
	"fmt"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// slack is how much longer than on a direct connection an end may wait for anything.
const slack = 10 * time.Second

// A comparison holds the two runs of a plan.
type comparison struct {
	*plan
	control, subject *record
}

// An end is the client or the backend in both runs.
type end struct {
	*comparison
	*account          // in the subject
	direct   *account // in the control
	script   *script
	carrier  string
	other    *end
}

func (c *comparison) ends() []*end {
	client := &end{c, &c.subject.client, &c.control.client, &c.client, c.Get("client"), nil}
	backend := &end{c, &c.subject.backend, &c.control.backend, &c.backend, c.Get("backend"), client}
	client.other = backend
	return []*end{client, backend}
}

// A rule compares one aspect of an end, and describes a difference. Its symptom is its name with that of the end.
type rule struct {
	name  string
	check func(e *end) string
}

const (
	falseSuccess = "false-success"
	lost         = "lost"
	masked       = "masked-failure"
	cut          = "cut"
	wrongCode    = "wrong-code"
	wrongReason  = "wrong-reason"
	late         = "late"
	noPong       = "no-pong"
)

var rules = []rule{
	{falseSuccess, (*end).checkConfirmation},
	{lost, (*end).checkDelivery},
	{masked, (*end).checkFailure},
	{cut, (*end).checkSurvival},
	{wrongCode, (*end).checkCode},
	{wrongReason, (*end).checkReason},
	{late, (*end).checkTime},
	{noPong, (*end).checkPongs},
}

// judge adds a finding for each difference that no exception covers, and for each silent loss.
func judge(o *scenario.Outcome, c *comparison) {
	for _, e := range c.ends() {
		for _, r := range rules {
			e.apply(o, r)
		}
		e.checkPromises(o)
		e.checkSilentLoss(o)
	}
	c.checkStop(o)
	c.checkStream(o)
}

// apply records a difference as a finding, or as the use of an exception.
func (e *end) apply(o *scenario.Outcome, r rule) {
	detail := r.check(e)
	if detail == "" {
		return
	}
	if x := e.exceptionFor(r.name); x != nil {
		o.Excuse(x.name)
		return
	}
	o.Failf(e.symptom(r.name), "the %s %s; it %v; directly, it %v", e.script.name, detail, e.account, e.direct)
}

func (e *end) symptom(rule string) string {
	if rule == lost && e.hasOutlivedGateway() {
		return "stop-early-" + e.script.name
	}
	return rule + "-" + e.script.name
}

func (e *end) isClient() bool { return e.script.name == "client" }

// missing returns the number of bytes that were sent to e, and that it has not handled.
func (e *end) missing() int { return max(e.other.sent()-e.handled, 0) }

func (e *end) missingDirectly() int { return max(e.other.direct.sent()-e.direct.handled, 0) }

// hasCodes reports whether e's carrier answers a close, and so can confirm a delivery.
func (e *end) hasCodes() bool { return e.carrier == "websocket" || e.carrier == "resumable" }

// isFaulty reports whether e has stopped working. It is owed nothing then.
func (e *end) isFaulty() bool { return e.script.hasFault() }

// checkConfirmation finds an end whose close was confirmed although messages are missing.
func (e *end) checkConfirmation() string {
	if !e.isConfirmed() || e.other.missing() == 0 {
		return ""
	}
	return fmt.Sprintf("was told of a success, but %d of its bytes were not handled", e.other.missing())
}

func (e *end) isConfirmed() bool {
	return e.hasCodes() && e.script.isCloser && e.closedAt != 0 && (e.verdict == e.script.code || e.verdict == normal && e.script.code == ownCode && !e.wasRevoked())
}

// checkDelivery finds bytes that arrive only on a direct connection. If either end fails, luck decides that even there.
func (e *end) checkDelivery() string {
	if e.missing() == 0 || e.missingDirectly() > 0 || e.isFaulty() || e.other.isFaulty() {
		return ""
	}
	return fmt.Sprintf("lacks %d bytes", e.missing())
}

// checkFailure finds an end that is told of a success, where a direct connection shows the failure of the other end.
func (e *end) checkFailure() string {
	if !e.verdict.isSuccess() || e.direct.verdict.isSuccess() || !e.other.isFaulty() || e.isFaulty() || e.checkConfirmation() != "" {
		return ""
	}
	if e.other.carrier == "tcp" && e.other.script.manner == "half-closes" { // which is how that carrier closes
		return ""
	}
	if e.other.carrier == "events" && e.wasRefused { // its backend gets a FIN and then a reset, which only a write reports
		return ""
	}
	hasEvent := e.sent() > 0 && (e.script.dialect.stallsAt == 0 || e.other.faultAt >= e.sends[0].at+stallTime)
	if e.other.carrier == "events" && !hasEvent { // that carrier has no close, so only lost events make its end a failure
		return ""
	}
	return "was not told of the other end's failure"
}

// checkSurvival finds a session that fails although both ends work.
func (e *end) checkSurvival() string {
	if !e.verdict.isFailure() || e.direct.verdict.isFailure() || e.direct.verdict == untold || e.isFaulty() || e.other.isFaulty() {
		return ""
	}
	return "was told of a failure"
}

// checkCode finds a close code that has changed on the way.
func (e *end) checkCode() string {
	isComparable := e.hasCodes() && e.other.hasCodes() && !e.isFaulty() && e.checkFailure() == "" && e.checkConfirmation() == ""
	if !isComparable || e.verdict == e.direct.verdict || e.verdict == untold || e.verdict.isFailure() || e.direct.verdict == untold {
		return ""
	}
	return "was told another code"
}

// checkTime finds an end that gets its bytes or its verdict much later than on a direct connection.
func (e *end) checkTime() string {
	switch {
	case e.direct.verdict == untold || e.isFaulty() || e.restartAt != 0:
		return ""
	case e.verdict == untold:
		return "was never told of the end"
	case e.handled <= e.direct.handled && e.other.script.ticks >= 0 && !e.other.isFaulty() && e.handledAt > e.dueTime()*5/4+slack+e.missedPause():
		return fmt.Sprintf("handled its last byte at %v instead of %v", e.handledAt, e.direct.handledAt)
	case e.wasDrained() && e.toldAt < e.deadline()+slack:
		return ""
	case e.toldAt-e.subject.activeAt > max(e.direct.toldAt-e.control.activeAt, 0)+slack:
		return fmt.Sprintf("waited %v after the last activity", e.toldAt-e.subject.activeAt)
	}
	return ""
}

// dueTime returns when e should have handled its last byte. If its replies compete with its own congested messages, it reads
// on only when its buffer gets room. How often that is depends on the buffers of the path, so only the congestion's end counts.
func (e *end) dueTime() time.Duration {
	if e.script.replies && e.other.script.pace != (pace{}) && e.direct.sent() > 2*peerBufferBytes {
		return max(e.direct.handledAt, e.other.direct.handledAt)
	}
	return e.direct.handledAt
}

// missedPause returns the pause of e if the control's last read took everything just before it, which depends on how the
// bytes were cut into reads.
func (e *end) missedPause() time.Duration {
	if p := e.script.pace; e.direct.handledAt < p.pause && e.direct.handled >= p.pauseAfter && e.direct.handled-p.pauseAfter < readBytes {
		return p.pause
	}
	return 0
}

// checkPongs finds an end that gets no pong at all, although its session is open for long enough.
func (e *end) checkPongs() string {
	if e.pongs > 0 || e.direct.pongs == 0 || !e.script.isCloser || e.other.isFaulty() || e.verdict != e.direct.verdict || e.wasInterrupted() {
		return ""
	}
	return "got no pong"
}

// wasInterrupted reports whether an operator may have ended the session.
func (c *comparison) wasInterrupted() bool {
	isOver := func(a *account) bool { return a.verdict != untold && a.toldAt < c.subject.eventAt }
	return c.Is("event", "drain", "stop", "kick", "revocation") && !(isOver(&c.subject.client) && isOver(&c.subject.backend))
}

func (c *comparison) wasRevoked() bool {
	return c.wasInterrupted() && c.Is("event", "kick", "revocation")
}

func (c *comparison) wasDrained() bool { return c.wasInterrupted() && c.Is("event", "drain", "stop") }

// deadline returns when the time of a drain or a stop ends.
func (c *comparison) deadline() time.Duration {
	if c.Is("event", "drain") {
		return c.subject.eventAt + drainDeadline
	}
	return c.subject.eventAt + stopTimeout
}
