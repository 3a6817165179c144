//go:build linux

package sessions

import "github.com/kzfast/kzfast/internal/testutil/sim/scenario"

// checkSilentLoss finds bytes that were lost with a success at both ends. It has two excuses, and no exception applies to it.
func (e *end) checkSilentLoss(o *scenario.Outcome) {
	switch {
	case e.handled >= e.other.written() || !e.hasSeenSuccess() || !e.other.hasSeenSuccess():
	case e.missing() <= e.missingDirectly():
		o.Count("bytes lost with a success at both ends, as without a gateway")
	case e.hadClosedForGood():
		o.Count("bytes lost with a success at both ends, by a receiver that had closed for good")
	default:
		symptom := "silent-loss-"
		if e.wasEndedWhileIdle() {
			symptom = "idle-loss-"
		}
		o.Failf(symptom+e.script.name, "the %s lacks %d bytes, and neither end got an error; it %v; the other end %v",
			e.script.name, e.missing(), e.account, e.other.account)
	}
}

// wasEndedWhileIdle reports whether an operator's action has ended an idle TCP stream, and e lacks only what was sent
// afterwards. Such a loss has a symptom of its own, so that known.txt can list it without hiding others.
func (e *end) wasEndedWhileIdle() bool {
	idleAt, wasIdle := e.idleAt()
	isStream := e.carrier == "tcp" && e.other.carrier == "tcp"
	return isStream && e.wasInterrupted() && wasIdle && e.handled >= e.other.sentBefore(idleAt-transitTime)
}

func (e *end) hasSeenSuccess() bool { return e.verdict != untold && !e.hasSeenFailure() }

// hadClosedForGood reports whether e had closed of its own accord, and took no more input when the missing bytes would have
// arrived. A half-close is not enough, nor is a Close frame until it has been answered. A slow reader may not have got to
// that answer yet, but can receive nothing behind it.
func (e *end) hadClosedForGood() bool {
	lacksOnlyLater := e.handled >= e.other.sentBefore(e.toldAt-transitTime) || e.other.isStalledAt(e.toldAt)
	hasFinished := e.hasCodes() && e.closedAt != 0 && lacksOnlyLater
	hasUnreadAnswer := e.hasCodes() && e.closesAlone() && e.isSlow() && e.hasAllSentBefore(e.closedAt)
	return e.hasStoppedReading() || hasFinished || hasUnreadAnswer
}

// hasStoppedReading reports whether e has closed a carrier that takes no message afterwards: the client of an event stream
// closes its socket, and KAAZING's library discards its input.
func (e *end) hasStoppedReading() bool {
	return e.closedAt != 0 && (e.carrier == "events" || e.carrier == "emulated")
}
