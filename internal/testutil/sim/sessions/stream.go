//go:build linux

package sessions

import (
	"fmt"
	"sync"
)

const (
	maxStreamBytes = 1 << 20 // the most that a script sends at once
	maxSteadyBytes = 3 << 20 // the most that it sends at a steady pace
	streamBytes    = 4 << 20 // leaves room for ticks and replies
)

// Each sender has a stream of its own, so a byte that is repeated, skipped or from another session differs from the expected one.
var (
	upStream        = markedStream("client")
	downStream      = markedStream("backend")
	bystanderStream = markedStream("BYSTAND")
	quitterStream   = markedStream("QUITTER")
)

// markedStream returns printable text in which the marker alternates with its offset. Callers must not modify it.
func markedStream(marker string) func() []byte {
	return sync.OnceValue(func() (b []byte) {
		for len(b) < streamBytes {
			b = fmt.Appendf(b, "%s:%07d;", marker, len(b))
		}
		return b
	})
}

// mismatch describes how got differs from the stream at an offset, and returns "" if it does not.
func mismatch(stream []byte, offset int, got []byte) string {
	want := stream[min(offset, len(stream)):min(offset+len(got), len(stream))]
	if string(got) == string(want) {
		return ""
	}
	i := 0
	for i < len(want) && got[i] == want[i] {
		i++
	}
	return fmt.Sprintf("%.32q at byte %d, want %.32q", got[i:], offset+i, want[i:])
}
