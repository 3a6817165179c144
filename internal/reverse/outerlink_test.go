package reverse

import (
	"testing"
	"time"
)

func TestPauseDoesNotEndALinkWithoutNames(t *testing.T) {
	t.Parallel()
	sh := newTestOuter(t, "outer", 1).shards[0]
	onLoop(t, sh.loop, func() {
		k := sh.newLink("link")
		k.created = k.created.Add(-time.Hour)
		for k.state != linkClosed && int(k.ticks) <= toTicks(handshakeTimeout) {
			k.silentTicks = 0
			k.tick()
		}
		if k.state != linkClosed || int(k.ticks) <= toTicks(handshakeTimeout) {
			t.Errorf("the link is in state %v after %d ticks", k.state, k.ticks)
		}
	})
}
