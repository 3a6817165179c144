package websocket

import (
	"bytes"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A loop can be held up while the process runs, so that the clock goes on.
func TestALatePingHasAllItsTime(t *testing.T) {
	const timeout = 6 * time.Second
	for _, side := range bothLegs {
		t.Run(side.name, func(t *testing.T) {
			g := side.open(t, timeout)
			g.l.Time = g.l.Time.Add(9 * time.Second)
			if g.Handler.Timeout(); len(g.Take()) == 0 || g.Tape.Timeout != timeout/2 {
				t.Fatalf("want a Ping with %v for its answer, and the timer is set for %v", timeout/2, g.Tape.Timeout)
			}
			g.l.Time = g.l.Time.Add(timeout / 2)
			if g.Handler.Timeout(); !g.Tape.Closed {
				t.Error("the silent peer was not given up")
			}
		})
	}
}

func TestAPauseAdvancesThePromisedHeartbeat(t *testing.T) {
	g := nearLeg(t, time.Hour)
	s := g.ch.(*Conn)
	s.ensureExtra().ext = &extension{granted: wsx.Extensions{Idle: time.Minute}, lastWrite: s.Worker().Ticks()}
	s.SendHeartbeatEarlier(50 * time.Second)
	if g.Tape.Timeout > session.Tick {
		t.Errorf("the timer is set for %v", g.Tape.Timeout)
	}
	if g.Handler.Timeout(); !bytes.Equal(g.Take(), []byte{0x8a, 0}) {
		t.Error("no Pong was sent")
	}
}
