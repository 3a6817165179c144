//go:build linux

package sessions

import (
	"cmp"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// This file has the rule for an operator's action on a TCP stream, which a direct connection cannot show.

const (
	idleTime      = 5 * time.Second // after which a drain gives a stream a FIN
	transferPause = 2 * time.Second // that a drain tolerates in a transfer
	transferBytes = 64 << 10        // within a second, which make a stream a transfer
	clockError    = 300 * time.Millisecond
)

// checkStream finds a cut that looks complete, and a transfer that a drain has not waited for.
func (c *comparison) checkStream(o *scenario.Outcome) {
	if !c.Is("client", "tcp") || !c.wasInterrupted() {
		return
	}
	for _, e := range c.ends() {
		if e.takesCutForEnd() {
			o.Failf("cut-looks-complete-"+e.script.name, "the %s got a FIN in the middle of the traffic; it %v", e.script.name, e.account)
		}
		if e.hasLostTransfer() {
			o.Failf("transfer-cut-"+e.script.name, "the %s was cut in its transfer before the deadline; it %v", e.script.name, e.account)
		}
	}
}

// takesCutForEnd reports whether e has read a FIN that nobody has sent, although the stream was not idle.
func (e *end) takesCutForEnd() bool {
	hasEnded := e.hasEndedBy(e.toldAt) || e.other.hasEndedBy(e.toldAt)
	return e.carrier == "tcp" && e.verdict == orderly && !hasEnded && !e.mayHaveBeenIdle()
}

// idleAt returns the first time between the event and e's verdict at which the stream was idle. The verdict of the
// other end counts if e has none.
func (e *end) idleAt() (t time.Duration, ok bool) {
	total := func(t time.Duration) int { return e.sentBefore(t) + e.other.sentBefore(t) }
	for t := e.subject.eventAt; t <= cmp.Or(e.toldAt, e.other.toldAt); t += transitTime {
		if total(t-transitTime) == total(t-idleTime+clockError) {
			return t, true
		}
	}
	return 0, false
}

// mayHaveBeenIdle reports whether the stream could look idle to the gateway between the event and e's verdict.
func (e *end) mayHaveBeenIdle() bool {
	_, wasIdle := e.idleAt()
	isStalled := e.other.carrier == "websocket" && e.other.script.dialect.stallsAt > 0 && e.subject.eventAt < stallTime
	return wasIdle || isStalled && e.handled == 0 // the gateway has only a part of a message
}

// hasLostTransfer reports whether a drain has cut a steady sender before its deadline.
func (e *end) hasLostTransfer() bool {
	isSteady := e.script.interval == steadyInterval && e.script.size(0) == steadyBytes
	if !isSteady || !e.wasDrained() || e.isFaulty() || !e.other.isAttentive() || e.other.closedAt != 0 {
		return false
	}
	wasUnderWay := e.sentBefore(e.subject.eventAt) >= 5*steadyBytes
	return wasUnderWay && len(e.sends) < len(e.script.sizes) && e.other.toldAt < e.deadline()-time.Second
}

// isStreamAtTarget reports whether the gateway on which the operator acts has a TCP client.
func (c *comparison) isStreamAtTarget() bool {
	isBehindTCPHop := c.Is("backend", "tcp") && c.Is("target", back) && c.Is("path", "tiers", "tunnel")
	isResumedThere := c.Is("client", "resumable") && c.Is("path", "tiers")
	return c.Is("client", "tcp") || (isBehindTCPHop && !isResumedThere)
}

// isResetAsTransfer reports whether e has lost its connection at the deadline, while a TCP stream was still in a transfer.
func (e *end) isResetAsTransfer() bool {
	total := func(t time.Duration) int { return e.sentBefore(t) + e.other.sentBefore(t) }
	recent := total(e.toldAt) - total(e.deadline()-transferPause-time.Second-clockError)
	return e.isStreamAtTarget() && e.verdict == broken && e.toldAt >= e.deadline()-time.Second && recent >= transferBytes
}
