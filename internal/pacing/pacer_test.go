package pacing

import (
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A server is a listen queue in virtual time, from which a process takes one connection in each period.
type server struct {
	rtt, period time.Duration
	size        int
	loss        float64

	mu      sync.Mutex
	random  *rand.Rand
	emptyAt time.Time
	taken   int
}

// takes reports whether a packet that arrives now finds a place in the queue. Only the last of a handshake occupies it.
func (s *server) takes(isLast bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.emptyAt.Sub(now) > time.Duration(s.size)*s.period || s.random.Float64() < s.loss {
		return false
	}
	if isLast {
		s.emptyAt = latest(s.emptyAt, now).Add(s.period)
		s.taken++
	}
	return true
}

// A gateway has clients wait for one pacer.
type gateway struct {
	Pacer
	room chan struct{}
}

func newGateway() *gateway {
	g := &gateway{room: make(chan struct{}, 1)}
	g.Queue = g
	return g
}

func (g *gateway) OnRoom(*Pacer) {
	select {
	case g.room <- struct{}{}:
	default:
	}
}

// connect gets one client a connection.
func (g *gateway) connect(s *server) {
	for {
		for waited := false; ; waited = true {
			if g.Reserve() {
				if waited {
					g.OnRoom(nil) // there may be room for the next one too
				}
				break
			}
			<-g.room
		}
		if dial(g.Begin(time.Now(), time.Time{}).Watch(0), s) {
			return
		}
	}
}

// A socket plays our kernel, which sends a SYN and then a request, and repeats either with a backoff.
type socket struct {
	mu      sync.Mutex
	state   State
	sentAt  time.Time
	isReset bool

	connected chan struct{}
}

func (c *socket) run(s *server) {
	update := func(change func()) (goesOn bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		change()
		return !c.isReset
	}
	send := func(isLast bool, backoff time.Duration) bool {
		for ; !s.takes(isLast); backoff *= 2 {
			if time.Sleep(backoff); !update(func() { c.state.Resent, c.sentAt = true, time.Now() }) {
				return false
			}
		}
		time.Sleep(s.rtt)
		return true
	}
	if !send(false, time.Second) || !update(func() { c.state.Connected, c.state.Resent, c.state.RTT, c.sentAt = true, false, s.rtt, time.Now() }) {
		return
	}
	if close(c.connected); send(true, 200*time.Millisecond+s.rtt) {
		update(func() { c.state.Acknowledged = true })
	}
}

// dial plays the engine.
func dial(w Watch, s *server) (connected bool) {
	c := &socket{state: State{Repeatable: true}, connected: make(chan struct{})}
	go c.run(s)
	event := c.connected
	if !w.IsPaced() {
		event = nil
	}
	for next := w.FirstCheckDelay(); ; {
		select {
		case <-time.After(next):
		case <-event:
			event = nil
		}
		c.mu.Lock()
		c.state.SinceSent = time.Since(c.sentAt)
		var err error
		next, err = w.Check(c.state)
		c.isReset = err != nil
		if c.mu.Unlock(); !w.IsActive() {
			return err == nil
		}
	}
}

// storm has clients arrive at each gateway within half a second. It returns the time until the server has served all.
func storm(s *server, clients int, gateways ...*gateway) time.Duration {
	s.random = rand.New(rand.NewPCG(1, 2))
	began := time.Now()
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() {
			time.Sleep(time.Duration(i) * time.Second / 2 / time.Duration(clients))
			gateways[i%len(gateways)].connect(s)
		})
	}
	all.Wait()
	took := latest(s.emptyAt, time.Now()).Sub(began)
	time.Sleep(time.Minute) // the sockets end
	return took
}

func TestSerialServerIsKeptBusy(t *testing.T) {
	const clients, period = 1000, 12 * time.Millisecond
	for _, tt := range []struct {
		size, gateways int
		rtt            time.Duration
	}{{5, 1, 50 * time.Microsecond}, {5, 1, time.Millisecond}, {5, 3, time.Millisecond}, {5, 1, 10 * time.Millisecond}, {128, 1, time.Millisecond}, {128, 2, 100 * time.Millisecond}, {511, 2, time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			var gateways []*gateway
			for range tt.gateways {
				gateways = append(gateways, newGateway())
			}
			s := &server{rtt: tt.rtt, period: period, size: tt.size}
			if took := storm(s, clients, gateways...); took > clients*period*115/100 {
				t.Errorf("%+v: took %v, and the server needs %v", tt, took, clients*period)
			}
			if s.taken != clients {
				t.Errorf("%+v: the server has got %d connections", tt, s.taken)
			}
			for _, g := range gateways {
				if g.inFlight != 0 || g.blockers != 0 {
					t.Errorf("%+v: %d places are still taken", tt, g.inFlight)
				}
			}
		})
	}
}

func TestDistantServerIsNotPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway()
		if took := storm(&server{rtt: 600 * time.Millisecond}, 1000, g); took > 1900*time.Millisecond || g.Status().Drops > 0 {
			t.Errorf("took %v, with %d drops", took, g.Status().Drops)
		}
	})
}

func TestRoundTripThatGrowsIsMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway()
		g.rtt = time.Millisecond
		if took := storm(&server{rtt: 400 * time.Millisecond}, 1000, g); took > 10*time.Second || g.hasRTTProbe {
			t.Errorf("took %v, with %d drops", took, g.Status().Drops)
		}
	})
}

func TestFastDistantServerRecoversFromAnOverflow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway()
		if took := storm(&server{rtt: 100 * time.Millisecond, period: 400 * time.Microsecond, size: 511}, 3000, g); took > 2500*time.Millisecond {
			t.Errorf("took %v, with %d drops", took, g.Status().Drops)
		}
	})
}

// Without pacing, the clients that lose two packets in a row take more than four seconds.
func TestLossyPathIsNotSlowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway()
		if took := storm(&server{rtt: 100 * time.Millisecond, loss: 0.1}, 1000, g); took > 3500*time.Millisecond || g.Status().Drops == 0 {
			t.Errorf("took %v, with %d drops", took, g.Status().Drops)
		}
	})
}

// checkUntilEnd checks w with the same state until it ends or limit has passed, and returns its error.
func checkUntilEnd(w *Watch, s State, limit time.Duration) error {
	for began := time.Now(); time.Since(began) < limit; {
		next, err := w.Check(s)
		if !w.IsActive() {
			return err
		}
		time.Sleep(next)
	}
	return nil
}

func TestOverdueConnectionsBeginThePacingOnlyInNumbers(t *testing.T) {
	for lost, paces := range map[int]bool{1: false, 2: false, 3: true} {
		synctest.Test(t, func(t *testing.T) {
			g := newGateway()
			g.Served(time.Millisecond)
			var all sync.WaitGroup
			for range lost {
				w := g.Begin(time.Time{}, time.Time{}).Watch(0)
				all.Go(func() { _ = checkUntilEnd(&w, State{}, 900*time.Millisecond) })
			}
			if all.Wait(); (g.Status().Drops > 0) != paces {
				t.Errorf("%d lost connections: %d are given up", lost, g.Status().Drops)
			}
		})
	}
}

func TestOnlyARetransmissionBeginsThePacingOfAnUnknownServer(t *testing.T) {
	for _, tt := range []struct {
		name             string
		state            State
		isDropped, paces bool
	}{
		{"a late SYN", State{}, false, false},
		{"a delayed acknowledgment", State{Connected: true, Repeatable: true}, false, false},
		{"a request that was resent just now", State{Connected: true, Resent: true, Repeatable: true}, false, false},
		{"a resent SYN", State{Resent: true}, true, true},
		{"a resent GET", State{Connected: true, Resent: true, SinceSent: time.Second, Repeatable: true}, true, true},
		{"a resent POST", State{Connected: true, Resent: true, SinceSent: time.Second}, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newGateway()
			w := g.Begin(time.Time{}, time.Time{}).Watch(0)
			_, isDropped := errors.AsType[*DroppedError](checkUntilEnd(&w, tt.state, 3*time.Second))
			if paces := g.Status().Drops > 0; isDropped != tt.isDropped || paces != tt.paces {
				t.Errorf("%s: dropped %v, paced %v", tt.name, isDropped, paces)
			}
		})
	}
}

// dropAtOnce has that many connections stay in the state s until they are given up.
func dropAtOnce(g *gateway, n int, s State) {
	var all sync.WaitGroup
	for range n {
		w := g.Begin(time.Time{}, time.Time{}).Watch(0)
		all.Go(func() { _ = checkUntilEnd(&w, s, time.Minute) })
	}
	all.Wait()
}

// A path that loses large packets still passes connects.
func TestNobodyGivesWayToAPostWithoutAnOverflow(t *testing.T) {
	for name, meanwhile := range map[string]func(*gateway){
		"nothing else": func(*gateway) {},
		"a lost SYN":   func(g *gateway) { dropAtOnce(g, 1, State{Resent: true}) },
		"large GETs": func(g *gateway) {
			dropAtOnce(g, 9, State{Connected: true, Resent: true, SinceSent: time.Second, Repeatable: true})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newGateway()
			var posts sync.WaitGroup
			posts.Go(func() { dropAtOnce(g, 3, State{Connected: true, Resent: true, SinceSent: time.Second}) })
			time.Sleep(slowPoll)
			meanwhile(g)
			if time.Sleep(2 * blockAfter); g.IsFull() {
				t.Errorf("with %s, new connections wait", name)
			}
			posts.Wait()
		})
	}
}

func TestStuckPostMakesNewConnectionsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, post := newGateway(), State{Connected: true, Resent: true, SinceSent: time.Second}
		w := g.Begin(time.Time{}, time.Time{}).Watch(0)
		time.Sleep(time.Millisecond)
		dropAtOnce(g, 3, State{Resent: true})
		for _, step := range []struct {
			lasts  time.Duration
			isFull bool
		}{{blockAfter / 4, false}, {blockAfter, true}, {maxHold, false}} {
			if _ = checkUntilEnd(&w, post, step.lasts); g.IsFull() != step.isFull {
				t.Errorf("after %v: full %v", w.Age(), !step.isFull)
			}
		}
		if g.inFlight != 0 || len(g.room) == 0 {
			t.Errorf("%d places are taken, and %d clients woken", g.inFlight, len(g.room))
		}
	})
}

func TestConnectTimeoutRunsOnlyWhileNothingIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 5 * time.Second
		g, since := newGateway(), time.Now()
		retryFor := func(d time.Duration) (lastTryAfter time.Duration) {
			for began := time.Now(); time.Since(began) < d; {
				w := g.Begin(time.Time{}, since).Within(timeout).Watch(timeout)
				if checkUntilEnd(&w, State{Resent: true}, finalAttemptTime) == nil {
					w.Cancel()
					return time.Since(began)
				}
			}
			return 0
		}
		for range 10 {
			if g.Served(0); retryFor(3*time.Second) != 0 {
				t.Fatalf("the client timed out after %v at a server that takes others", time.Since(since))
			}
		}
		g.Served(0)
		if got := retryFor(time.Minute); got < timeout-finalAttemptTime || got > timeout+finalAttemptTime {
			t.Errorf("the last try ended after %v, want %v", got, timeout)
		}
		g.Suspend()
		if ticket := g.Begin(time.Time{}, since); ticket.Waited < timeout-finalAttemptTime || g.IsFull() {
			t.Errorf("after the timeout, the next client has waited %v, and the window is full: %v", ticket.Waited, g.IsFull())
		}
	})
}

func TestConnectionIsQueuedWhileEarlierOnesAreServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway()
		want := func(what string, isQueued bool) {
			if g.IsQueued(10*time.Second) != isQueued {
				t.Errorf("%s: queued %v", what, !isQueued)
			}
		}
		want("nobody is served", false)
		g.Served(11 * time.Second)
		want("an earlier one is served", true)
		time.Sleep(holdTime)
		want("the server has stopped", false)
		g.Served(time.Second)
		want("a later one is served", false)
	})
}
