//go:build linux

package congestion

import (
	"math/rand/v2"
	"slices"
	"sync"
)

// corpusPeriod is a prime, and larger than any message.
const corpusPeriod = 1_048_583

// corpus is two periods of random text, which deflate shrinks by only a quarter.
var corpus = sync.OnceValue(func() []byte {
	r, text := rand.New(rand.NewPCG(0, 0)), make([]byte, corpusPeriod)
	for i := range text {
		text[i] = '0' + byte(r.IntN(64))
	}
	return slices.Repeat(text, 2)
})

// payload returns the bytes at an offset of the endless text from which all messages are cut. Each direction of each
// script starts at an offset of its own, so a receiver notices any byte that is out of place. The result is read-only.
func payload(offset, size int) []byte {
	return corpus()[offset%corpusPeriod:][:min(size, corpusPeriod)]
}
