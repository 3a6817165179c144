//go:build linux

package timers

import (
	"bufio"
	"fmt"
	"testing"
	"time"

	"github.com/gobwas/ws"
)

const (
	// pauseDelay is how long the gateway runs after a peer has begun to keep it waiting.
	pauseDelay = 300 * time.Millisecond
	// answerDelay is how long after the pause a healthy peer answers.
	answerDelay = 500 * time.Millisecond
	// pauseCredit is the most that a pause counts for, and what a throttled gateway is sure to gain in each of its turns.
	pauseCredit = 750 * time.Millisecond
	// A throttled gateway runs for a moment after each such interval.
	throttleInterval = 2 * time.Second
	// expirySlack covers the sweeps and polls by which some timeouts are found.
	expirySlack = 2 * time.Second
)

// A timeoutCase has a peer keep a gateway waiting.
type timeoutCase struct {
	name    string
	timeout time.Duration // from the peer's call of stall
	// play starts the gateway and its peers, one of which calls stall. It returns nil if the peer was served, and an error as soon as
	// the gateway has given the peer up.
	play func(p *pauseTrial) error
}

// A pauseTrial is one run of a timeoutCase.
type pauseTrial struct {
	*rig
	gateway *member

	stalled  chan struct{} // closed by the first stall
	answered chan struct{} // closed when the peer may go on
}

// stall blocks a peer while the gateway is paused, and for ever if the peer is dead.
func (p *pauseTrial) stall() {
	if !isClosed(p.stalled) {
		close(p.stalled)
	}
	<-p.answered
}

// afterStall stalls in the background, and then calls answer.
func (p *pauseTrial) afterStall(answer func()) {
	go func() {
		p.stall()
		answer()
	}()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (m *member) pauseFor(d time.Duration) {
	m.Pause()
	time.Sleep(d)
	m.Resume()
}

// begin plays c until its peer has kept the gateway waiting for pauseDelay.
func (c *timeoutCase) begin(r *rig) (*pauseTrial, <-chan error) {
	p := &pauseTrial{rig: r, stalled: make(chan struct{}), answered: make(chan struct{})}
	result := make(chan error, 1)
	go func() { result <- c.play(p) }()
	select {
	case <-p.stalled:
	case err := <-result:
		r.fatalf("the case has ended before its stall: %v", err)
	}
	time.Sleep(pauseDelay)
	return p, result
}

func (c *timeoutCase) pause() time.Duration { return c.timeout + 3*time.Second }

func (c *timeoutCase) healthyPeerIsServed(r *rig) {
	p, result := c.begin(r)
	p.gateway.pauseFor(c.pause())
	time.Sleep(answerDelay)
	close(p.answered)
	if err := <-result; err != nil {
		r.errorf("the peer was given up: %v", err)
	}
}

func (c *timeoutCase) deadPeerIsGivenUp(r *rig) {
	p, result := c.begin(r)
	p.gateway.pauseFor(c.pause())
	resumed := time.Now()
	err := <-result
	if took := time.Since(resumed); err == nil || took < c.timeout-pauseDelay-2*pauseCredit || took > c.timeout+expirySlack {
		r.errorf("%v after the pause: %v; want an error after the rest of %v", took, err, c.timeout)
	}
}

func (c *timeoutCase) throttledGatewayGivesUp(r *rig) {
	p, result := c.begin(r)
	for range (c.timeout + expirySlack) / pauseCredit {
		p.gateway.pauseFor(throttleInterval)
		time.Sleep(20 * time.Millisecond)
	}
	p.gateway.Pause()
	select {
	case err := <-result:
		if err == nil {
			r.errorf("the dead peer was served")
		}
	case <-time.After(time.Second):
		r.errorf("the dead peer was not given up")
	}
}

func TestTimeoutsDoNotCountAPause(t *testing.T) {
	for _, c := range timeoutCases() {
		t.Run(c.name+"/healthy", func(t *testing.T) { simulate(t, c.healthyPeerIsServed) })
		t.Run(c.name+"/dead", func(t *testing.T) { simulate(t, c.deadPeerIsGivenUp) })
		t.Run(c.name+"/throttled", func(t *testing.T) { simulate(t, c.throttledGatewayGivesUp) })
	}
}

// The pause begins at each phase of the ping cycle, and the pongs of both sides take answerDelay.
func TestWebSocketsThatAnswerPingsOutlastAPause(t *testing.T) {
	for _, kind := range []string{"echo", "proxy", "http.proxy"} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, func(r *rig) {
				late := func() { time.Sleep(answerDelay) }
				r.serve("backend", pingedBackend(late))
				m := r.start("gw", pingingService(kind, inactivity, inactivity))
				const clients = 12
				ended := make(chan error, clients)
				for range clients {
					s := r.open("ws://gw.test/")
					go func() { ended <- answerPings(s, ws.StateClientSide, late) }()
					time.Sleep(300 * time.Millisecond)
				}
				m.pauseFor(9 * time.Second)
				time.Sleep(20 * time.Second)
				if n := len(ended); n > 0 {
					r.errorf("%d of %d WebSockets have ended: %v", n, clients, <-ended)
				}
			})
		})
	}
}

func TestLoginExpiresDuringAPause(t *testing.T) {
	simulate(t, func(r *rig) {
		r.serve("login", admit)
		m := r.start("gw", protectedEcho("session-timeout", "20 s"))
		s, err := logIn()
		r.must(err)
		m.pauseFor(25 * time.Second)
		if code := s.awaitEnd(time.Now().Add(time.Second)); code != ws.StatusNormalClosure {
			r.errorf("the close code is %d, want 1000 at once", code)
		}
	})
}

// The deadline of a drain is real time, but its clients still get their Close frames.
func TestDrainEndsInOrderAfterAPause(t *testing.T) {
	simulate(t, func(r *rig) {
		m := r.start("gw", pingingService("echo", "", ""))
		var clients []*socket
		for range 20 {
			clients = append(clients, r.open("ws://gw.test/"))
		}
		m.mustRun("drain --force --deadline 10s")
		m.pauseFor(15 * time.Second)
		deadline := time.Now().Add(2 * time.Second)
		for _, s := range clients {
			if code := s.awaitEnd(deadline); code != ws.StatusGoingAway {
				r.fatalf("the close code is %d, want 1001", code)
			}
		}
	})
}

// A client's own timeout goes on during the pause, so a heartbeat that has become due may not wait.
func TestHeartbeatsAreNotPostponedByAPause(t *testing.T) {
	const get = "GET / HTTP/1.1\r\nHost: gw.test\r\n"
	for name, c := range map[string]struct{ service, request string }{
		"ping": {
			pingingService("echo", "60 s", ""),
			get + "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
		},
		"event stream": {service("app", "sse://gw.test/", "echo"), get + "Accept: text/event-stream\r\n\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				m := r.start("gw", c.service)
				conn := r.dialTCP("gw.test:80")
				fmt.Fprint(conn, c.request)
				in := bufio.NewReader(conn)
				conn.SetDeadline(time.Now().Add(10 * time.Second))
				start, _ := in.ReadString(0)
				m.pauseFor(25 * time.Second) // both heartbeats have an interval of 30 s
				conn.SetDeadline(time.Now().Add(time.Second))
				if _, err := in.ReadByte(); err != nil {
					r.errorf("no heartbeat follows %q: %v", start, err)
				}
			})
		})
	}
}
