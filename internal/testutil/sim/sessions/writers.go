//go:build linux

package sessions

import (
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
)

// This file checks that a TCP end which only writes, as logger does, soon learns that its reader has gone.
// A failed write is all that can tell it, and every write until then is lost.

const (
	// extraWrites is how many more writes may succeed than on a direct connection. The gateway needs a failed write too.
	extraWrites = 3
	// writerLinger is how long a gateway delays its reset, so that the writer can read what it was just sent.
	writerLinger = 2 * time.Second
	// writerHopTime is allowed for each further gateway.
	writerHopTime = time.Second
)

// checkWriters finds a TCP end whose writes succeed for too long after its reader has left.
func (c *comparison) checkWriters(o *scenario.Outcome) {
	for _, e := range c.ends() {
		if !e.isOwedWriteError() {
			continue
		}
		symptom := "writes-discarded-" + e.script.name
		direct := e.direct.toldAt - max(e.other.direct.leftAt, e.direct.beganAt)
		took := e.toldAt - max(e.other.leftAt, e.beganAt)
		limit := direct + e.writeErrorDelay()
		switch {
		case e.verdict != untold && took <= limit:
		case e.hasReplyTime(took):
			o.Excuse("hasReplyTime")
		case e.verdict == untold:
			o.Failf(symptom, "no write of the %s failed after its reader had left; directly, one did after %v", e.script.name, direct)
		default:
			o.Failf(symptom, "the %s wrote for %v after its reader had left, limit %v; directly, for %v", e.script.name, took, limit, direct)
		}
	}
}

// hasReplyTime reports whether e is a backend whose writes have counted as replies to the last messages of a WebSocket, or have
// waited for an event stream to return (reference/limits.md). The time for replies outlasts the peers' patience.
func (e *end) hasReplyTime(took time.Duration) bool {
	const replyTime, returnTime = 75 * time.Second, 15 * time.Second
	switch {
	case e.isClient(), e.other.carrier == "tcp":
		return false
	case e.other.carrier == "events":
		return e.verdict != untold && took <= returnTime
	}
	return e.other.sent() > 0 && took <= replyTime
}

// isOwedWriteError reports whether e is a TCP writer whose reader has left in both runs. A gateway first delivers what it holds
// for e, so that must fit into the socket which e never reads.
func (e *end) isOwedWriteError() bool {
	hasReaderLeft := e.other.leftAt != 0 && e.other.direct.leftAt != 0
	hasRoom := e.other.sent() <= peerBufferBytes/2
	return e.carrier == "tcp" && hasReaderLeft && hasRoom && e.direct.verdict != untold && e.restartAt == 0
}

// writeErrorDelay returns how much later than on a direct connection a write of e may fail.
func (e *end) writeErrorDelay() time.Duration {
	d := deployment{plan: e.plan}
	delay := extraWrites*tickInterval + time.Duration(len(d.hosts())-1)*writerHopTime
	var pause time.Duration
	if e.Is("event", "pause") {
		pause = d.pauseTime()
	}
	wasJustSentBytes := e.other.sent() > e.other.sentBefore(e.other.leftAt-writerLinger-pause)
	if wasJustSentBytes {
		delay += writerLinger
	}
	return delay + pause
}
