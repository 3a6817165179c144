package websocket

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A peer's kernel opens its window in large steps, and hides how long the application takes for the last of them.
func TestInactivityOfAPeerWithABacklog(t *testing.T) {
	const timeout, step = 6 * time.Second, 200 << 10
	for name, tt := range map[string]struct {
		steps       []time.Duration // when the peer makes room
		left        int             // bytes that it never receives
		least, most time.Duration
	}{
		"no backlog":        {least: timeout, most: timeout},
		"never reads":       {left: step, least: timeout, most: timeout * 3 / 2},
		"rare steps":        {steps: seconds(2, 7, 27, 47, 67), left: step, least: 67*time.Second + timeout, most: 67*time.Second + session.MaxReadTime + 2*timeout},
		"reads its buffers": {steps: seconds(4, 5), least: 5*time.Second + session.MaxReadTime, most: 5*time.Second + session.MaxReadTime + 2*timeout},
	} {
		for _, side := range bothLegs {
			t.Run(side.name+"/"+name, func(t *testing.T) {
				g := side.open(t, timeout)
				began := g.l.Time
				waited := waitForCut(g.Tape, g.l, func() {
					g.Queued = tt.left
					for _, at := range tt.steps {
						if g.l.Time.Sub(began) < at {
							g.Queued += step
						}
					}
				})
				if waited < tt.least || waited > tt.most {
					t.Errorf("cut after %v, want %v to %v", waited, tt.least, tt.most)
				}
				if n := g.ch.(*Conn).Tally.Incomplete; !g.client && (n == 1) != (tt.left > 0) {
					t.Errorf("%d incomplete sessions with %d bytes left", n, tt.left)
				}
			})
		}
	}
}

func TestPingAfterABacklogLeavesTimeToAnswer(t *testing.T) {
	const timeout = 6 * time.Second
	g := nearLeg(t, timeout)
	for _, g.Queued = range []int{1, 0} {
		g.l.Time = g.l.Time.Add(g.Timeout)
		if g.Handler.Timeout(); len(g.heard(t)) != 1 || g.Timeout < timeout/2 {
			t.Fatalf("want a Ping and half of the timeout; the timer is %v", g.Timeout)
		}
		g.says(wsproto.OpPong, "")
	}
}

func seconds(list ...int) (all []time.Duration) {
	for _, n := range list {
		all = append(all, time.Duration(n)*time.Second)
	}
	return all
}
