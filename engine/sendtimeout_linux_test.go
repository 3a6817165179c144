package engine

import (
	"testing"
	"time"
)

// After each burst the blocked write refills the send queue, which is then as long as before.
func TestDetachedConnSeesProgressOfBurstyReader(t *testing.T) {
	t.Parallel()
	const burst = 100 << 10
	response := pattern(10 * burst)
	p := newSlowPeer(t, endings(t, response)["detached"])
	for rest := response; len(rest) > 0; rest = rest[burst:] {
		time.Sleep(10 * time.Millisecond) // the refill comes before the next sweep
		p.pass(time.Minute)
		wantRead(t, p, rest[:burst])
	}
}
