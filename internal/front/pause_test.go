package front

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/kaazing/emulation"
	"github.com/kzfast/kzfast/internal/session"
)

func TestAPauseAdvancesTheHeartbeatOfAnEmulatedWebSocket(t *testing.T) {
	w, l := newTestWorker()
	route, _ := echoRoute()
	down := created(t, w, l, route, "cbm", "").stream("", "")
	before := down.text()
	w.Walk(func(s session.Session) bool {
		s.(*emulation.WebSocket).SendHeartbeatEarlier(time.Hour)
		return true
	}, func() {})
	l.settle()
	if down.timeout > session.Tick {
		t.Errorf("the timer is set for %v", down.timeout)
	}
	if down.handler.Timeout(); down.text() == before {
		t.Error("no heartbeat was sent")
	}
}
