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
}

// takes reports whether a SYN that arrives now gets a place in the queue.
func (s *server) takes() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.emptyAt.Sub(now) > time.Duration(s.size)*s.period || s.random.Float64() < s.loss {
		return false
	}
	s.emptyAt = latest(s.emptyAt, now).Add(s.period)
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
		if dial(g.Begin(true, time.Time{}).Watch(0), s) {
			return
		}
	}
}

// dial plays the kernel, which repeats a SYN after 1, 2, 4 and so on seconds, and the engine.
func dial(w Watch, s *server) (connected bool) {
	began := time.Now()
	resendAt, checkAt := began, began.Add(w.FirstCheck())
	var ackAt time.Time
	for backoff := time.Second; ; {
		if ackAt.IsZero() && !resendAt.After(checkAt) {
			time.Sleep(time.Until(resendAt))
			if resendAt, backoff = resendAt.Add(backoff), 2*backoff; s.takes() {
				if ackAt = time.Now().Add(s.rtt); w.IsPaced() {
					checkAt = ackAt
				}
			}
			continue
		}
		time.Sleep(time.Until(checkAt))
		acked := !ackAt.IsZero() && !time.Now().Before(ackAt)
		next, err := w.Check(State{Connected: acked, Acknowledged: acked, Resent: backoff > 2*time.Second, RTT: s.rtt})
		if !w.IsActive() {
			return err == nil
		}
		checkAt = time.Now().Add(next)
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
	return latest(s.emptyAt, time.Now()).Sub(began)
}

func TestSerialServerIsKeptBusy(t *testing.T) {
	const clients, period = 1000, 12 * time.Millisecond
	for _, tt := range []struct {
		size, gateways int
		rtt            time.Duration
	}{{5, 1, 50 * time.Microsecond}, {5, 3, time.Millisecond}, {128, 1, time.Millisecond}, {128, 2, 100 * time.Millisecond}, {511, 2, time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			var gateways []*gateway
			for range tt.gateways {
				gateways = append(gateways, newGateway())
			}
			if took := storm(&server{rtt: tt.rtt, period: period, size: tt.size}, clients, gateways...); took > clients*period*115/100 {
				t.Errorf("%+v: took %v, and the server needs %v", tt, took, clients*period)
			}
			for _, g := range gateways {
				if g.inFlight != 0 {
					t.Errorf("%+v: %d places are still taken", tt, g.inFlight)
				}
			}
		})
	}
}

func TestDistantServerIsNotPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway()
		if took := storm(&server{rtt: 600 * time.Millisecond}, 1000, g); took > 1300*time.Millisecond || g.Status().Drops > 0 {
			t.Errorf("took %v, with %d drops", took, g.Status().Drops)
		}
	})
}

// Without pacing, the clients that lose two packets in a row take more than three seconds.
func TestLossyPathIsNotSlowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGateway()
		if took := storm(&server{rtt: 100 * time.Millisecond, loss: 0.1}, 1000, g); took > 3*time.Second || g.Status().Drops == 0 {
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
				w := g.Begin(false, time.Time{}).Watch(0)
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
		{"a resent SYN", State{Resent: true}, true, true},
		{"a resent GET", State{Connected: true, Resent: true, Repeatable: true}, true, true},
		{"a resent POST", State{Connected: true, Resent: true}, false, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newGateway()
			w := g.Begin(false, time.Time{}).Watch(0)
			_, isDropped := errors.AsType[*DroppedError](checkUntilEnd(&w, tt.state, 3*time.Second))
			if paces := g.Status().Drops > 0; isDropped != tt.isDropped || paces != tt.paces {
				t.Errorf("%s: dropped %v, paced %v", tt.name, isDropped, paces)
			}
		})
	}
}

func TestStuckPostMakesNewConnectionsGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, post := newGateway(), State{Connected: true, Resent: true}
		w := g.Begin(false, time.Time{}).Watch(0)
		for _, step := range []struct {
			lasts  time.Duration
			isFull bool
		}{{giveWayAfter / 2, false}, {giveWayAfter, true}, {maxHold, false}} {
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
				w := g.Begin(false, since).Within(timeout).Watch(timeout)
				if checkUntilEnd(&w, State{Resent: true}, lastTry) == nil {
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
		if got := retryFor(time.Minute); got < timeout-lastTry || got > timeout+lastTry {
			t.Errorf("the last try ended after %v, want %v", got, timeout)
		}
		g.Suspend()
		if ticket := g.Begin(false, since); ticket.Waited < timeout-lastTry || g.IsFull() {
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
