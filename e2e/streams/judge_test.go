//go:build linux

package streams

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A verdict relates what a program has reported to what has arrived. It is empty if the story has nothing to complete.
type verdict string

const (
	completed    verdict = "completed"
	failed       verdict = "failed"
	falseSuccess verdict = "false success"
	falseFailure verdict = "false failure"
)

func verdictOf(isSuccess, isWhole bool) verdict {
	switch {
	case isSuccess && isWhole:
		return completed
	case isSuccess:
		return falseSuccess
	case isWhole:
		return falseFailure
	}
	return failed
}

// An outcome is what one run has shown.
type outcome struct {
	verdict    verdict
	details    string        // the exit code and the amounts behind the verdict
	lateWrites int           // that were accepted after the reader had gone, one every chatInterval
	isMarked   bool          // an access log has delivery=incomplete
	shutdown   time.Duration // from SIGTERM to the gateway's exit
	afterCut   time.Duration // the part of the shutdown after the client's exit
	hasStalled bool          // the machine stalled during the run
	logs       string        // the last lines of the client's output and of the access logs
}

func (o outcome) String() string {
	var parts []string
	add := func(applies bool, format string, args ...any) {
		if applies {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(o.verdict != "", "%s (%s)", o.verdict, o.details)
	add(o.lateWrites > 0, "%d late writes", o.lateWrites)
	add(o.isMarked, "marked incomplete")
	add(o.shutdown > 0, "shutdown in %.1f s", o.shutdown.Seconds())
	add(o.afterCut > exitTime, "%.1f s after the client", o.afterCut.Seconds())
	add(o.hasStalled, "machine stalled")
	return strings.Join(parts, ", ")
}

// controls are the outcomes on the other routes. That of a route which has not run is zero.
type controls struct{ direct, haproxy, release outcome }

// An exception is a way in which a story may end worse than its controls. There are no others.
type exception int

const (
	// A drain ends a stream that waits for a slow reply, or a download that has paused for 5 s, with a FIN.
	slowReply exception = iota + 1
	// A drain resets a slow stream, where HAProxy would wait.
	slowStream
	// A drain resets a client that has half-closed, unless its close has crossed a WebSocket.
	halfClosedClient
)

func (e exception) excuses(v verdict, l layout) bool {
	switch e {
	case slowReply:
		return v == failed || v == falseSuccess
	case slowStream:
		return v == failed
	case halfClosedClient:
		return v == failed && l.link != webSocketLink
	}
	return false
}

// A fault is a way in which an outcome is worse than it should be.
type fault string

const (
	hidesCut        fault = "a success for something that was cut"
	hidesCompletion fault = "a failure for something that was completed"
	doesNotComplete fault = "the transfer does not complete"
	acceptsWrites   fault = "too many writes are accepted after the reader has gone"
	hidesDiscard    fault = "no access log marks what was discarded"
	stopsSlowly     fault = "the shutdown takes longer than in the release"
	cutsAndWaits    fault = "the gateway goes on waiting after its client has gone"
)

// isDishonest reports whether a peer was misinformed, which a busy machine does not excuse.
func (f fault) isDishonest() bool { return f == hidesCut || f == hidesCompletion }

const (
	// timingSlack is the difference up to which two shutdowns count as equally long.
	timingSlack = time.Second
	// exitTime is how long a gateway may take to exit after a cut. At its deadline it gives its closes another second.
	exitTime = 2 * time.Second
)

func judge(s story, l layout, got outcome, others controls) []fault {
	return slices.Concat(judgeVerdict(s, l, got, others), judgeLateWrites(l, got, others), judgeShutdown(s, got, others))
}

// judgeVerdict accepts no false report, even where a control makes one, as HAProxy does at its deadline.
func judgeVerdict(s story, l layout, got outcome, others controls) []fault {
	if got.verdict == completed || s.exception.excuses(got.verdict, l) {
		return nil
	}
	var faults []fault
	switch got.verdict {
	case falseSuccess:
		faults = append(faults, hidesCut)
	case falseFailure:
		faults = append(faults, hidesCompletion)
	}
	if s.mustComplete || others.haproxy.verdict == completed || others.release.verdict == completed {
		faults = append(faults, doesNotComplete)
	}
	return faults
}

func judgeLateWrites(l layout, got outcome, others controls) []fault {
	limit := others.haproxy.lateWrites + 1
	if l.link != noLink {
		limit += int(time.Second / chatInterval)
	}
	var faults []fault
	if got.lateWrites > limit {
		faults = append(faults, acceptsWrites)
	}
	// Even on a direct connection, a write goes to a closed socket. Any further one was read by a gateway.
	if got.lateWrites > others.direct.lateWrites && !got.isMarked {
		faults = append(faults, hidesDiscard)
	}
	return faults
}

func judgeShutdown(s story, got outcome, others controls) []fault {
	var faults []fault
	if s.program.isEndless && got.shutdown > others.release.shutdown+timingSlack {
		faults = append(faults, stopsSlowly)
	}
	if got.verdict != completed && got.afterCut > exitTime {
		faults = append(faults, cutsAndWaits)
	}
	return faults
}
