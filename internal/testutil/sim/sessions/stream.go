//go:build linux

package sessions

import (
	"fmt"
	"math/rand/v2"
	"slices"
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
	neighborStream  = markedStream("NEIGHBOR")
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

// These streams are for compression. A mixed one alternates between text and random bytes.
var (
	randomUp   = noisyStream(upStream, noiseBytes)
	randomDown = noisyStream(downStream, noiseBytes)
	mixedUp    = noisyStream(upStream, 2*noiseBytes)
	mixedDown  = noisyStream(downStream, 2*noiseBytes)
)

// noiseBytes is the length of a run of random bytes. It is twice what a gateway compresses at once.
const noiseBytes = 128 << 10

// noisyStream returns a copy of a stream in which each period ends with a run of random bytes.
func noisyStream(text func() []byte, period int) func() []byte {
	return sync.OnceValue(func() []byte {
		b := slices.Clone(text())
		random := rand.NewChaCha8([32]byte(b))
		for end := period; end <= len(b); end += period {
			_, _ = random.Read(b[end-noiseBytes : end]) // which never fails
		}
		return b
	})
}

// streamsOf returns the streams of the client and the backend for a value of "payload".
func streamsOf(payload string) (up, down []byte) {
	switch payload {
	case "random":
		return randomUp(), randomDown()
	case "mixed":
		return mixedUp(), mixedDown()
	default:
		return upStream(), downStream()
	}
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
