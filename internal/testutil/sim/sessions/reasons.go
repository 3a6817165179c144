//go:build linux

package sessions

import (
	"fmt"
	"strings"
)

// maxReasonBytes is what a Close frame holds besides its code.
const maxReasonBytes = 123

// closeReason returns the reason with which the named end closes. Its last character takes several bytes.
func (p *plan) closeReason(name string) string {
	reason := "the " + name + " leaves…"
	switch p.Get("reason") {
	case "short":
		return reason
	case "longest":
		return strings.Repeat(".", maxReasonBytes-len(reason)) + reason
	default:
		return ""
	}
}

// receivedReason returns the reason in the Close frame that l has read, if any.
func receivedReason(l link) string {
	switch l := l.(type) {
	case *webSocket:
		return l.receivedReason
	case *resumable:
		return l.receivedReason
	default:
		return ""
	}
}

// checkReason follows websocket-proxying.md: "The code and reason of a Close frame pass in both directions."
func (e *end) checkReason() string {
	want := e.other.script.dialect.reason
	if !e.hasCodeOfOtherEnd() || e.reason == want {
		return ""
	}
	return fmt.Sprintf("was told the reason %q instead of %q", e.reason, want)
}

// hasCodeOfOtherEnd reports whether the verdict of e can only have come from the other end's Close frame. An answer that
// repeats the code of e may come from a gateway or a library.
func (e *end) hasCodeOfOtherEnd() bool {
	switch {
	case !e.hasCodes() || !e.other.hasCodes():
		return false
	case e.script.isCloser:
		return e.verdict == otherCode
	default:
		return e.other.closedAt != 0 && e.verdict == e.other.script.code
	}
}
