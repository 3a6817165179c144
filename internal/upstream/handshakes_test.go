package upstream

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A loginServer accepts every handshake, and runs a limited number of logins at a time.
type loginServer struct {
	workers int
	login   time.Duration
	random  bool // it serves its queue in random order, as database/sql does
	cancels bool // it skips the logins of closed connections

	mu    sync.Mutex
	rand  *rand.Rand
	busy  int
	queue []*login
}

type login struct {
	conn context.Context
	done chan struct{}
}

func (s *loginServer) handshake(conn context.Context) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &login{conn, make(chan struct{})}
	s.queue = append(s.queue, l)
	s.startLogins()
	return l.done
}

func (s *loginServer) startLogins() {
	for s.busy < s.workers && len(s.queue) > 0 {
		if s.random {
			i := s.rand.IntN(len(s.queue))
			s.queue[0], s.queue[i] = s.queue[i], s.queue[0]
		}
		l := s.queue[0]
		if s.queue = s.queue[1:]; s.cancels && l.conn.Err() != nil {
			continue
		}
		s.busy++
		time.AfterFunc(s.login, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			close(l.done)
			s.busy--
			s.startLogins()
		})
	}
}

// A responder is a backend: it returns the channel that is closed with its 101.
type responder func(conn context.Context) <-chan struct{}

func after(d time.Duration) responder {
	return (&loginServer{workers: 1 << 30, login: d}).handshake
}

func never(context.Context) <-chan struct{} { return nil }

// shake does what a service does for one handshake, and reports whether the client got its response in time.
func shake(t *testing.T, p *Pool, client netip.Addr, patience time.Duration, server responder) bool {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	l := p.NewLease(Request{})
	if l.Admission().ExpectHandshake(client); l.AcquireContext(ctx, time.Now().Add(30*time.Second)) != nil {
		return false
	}
	l.Connected(0)
	conn, closeConn := context.WithCancel(t.Context())
	end := func() { closeConn(); l.Release() }
	response := server(conn)
	select {
	case <-response:
		l.Responded(101)
		end()
		return true
	case <-ctx.Done():
	}
	go func() {
		defer end()
		for lingers := l.Admission().Abandon(); lingers && l.Admission().awaitsResponse(); {
			select {
			case <-response:
				l.Responded(101)
			case <-conn.Done():
				return
			case <-time.After(time.Second):
			}
		}
	}()
	return false
}

func clientAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}) }

const stormEnd = 150 * time.Second

// storm returns the time until all clients are in, at most about stormEnd. They retry with backoff at any member.
func storm(t *testing.T, members []*Pool, clients int, patience time.Duration, server responder) time.Duration {
	began := time.Now()
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(i)))
			for backoff := time.Second / 2; time.Since(began) < stormEnd; backoff = min(2*backoff, 5*time.Second) {
				time.Sleep(time.Duration(random.Int64N(int64(backoff))))
				if shake(t, members[random.IntN(len(members))], clientAddr(i), patience, server) {
					return
				}
			}
		})
	}
	all.Wait()
	return time.Since(began)
}

// The server needs 20 s for all clients.
func TestStormEndsAlthoughClientsGiveUp(t *testing.T) {
	testkit.Slow(t)
	for _, tt := range []struct {
		name            string
		o               Options
		login, patience time.Duration
		ratio           float64
	}{
		{"patient", Options{}, 200 * time.Millisecond, time.Minute, 1.02},
		{"10 s", Options{}, 200 * time.Millisecond, 10 * time.Second, 2},
		{"5 s", Options{}, 200 * time.Millisecond, 5 * time.Second, 3},
		{"2 s", Options{}, 200 * time.Millisecond, 2 * time.Second, 3.5},
		{"slow logins", Options{}, 2 * time.Second, 10 * time.Second, 3.5},
		{"fixed limit", Options{Handshakes: 20}, 200 * time.Millisecond, 5 * time.Second, 1.5},
	} {
		for _, order := range []string{"fifo", "random", "canceling"} {
			for members := 1; members <= 2; members++ {
				t.Run(fmt.Sprintf("%s/%s/%d", tt.name, order, members), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						s := &loginServer{workers: int(50 * tt.login.Seconds()), login: tt.login, random: order == "random", cancels: order == "canceling", rand: rand.New(rand.NewPCG(2, 3))}
						pools := []*Pool{newRig(t, 1, tt.o).Pool, newRig(t, 1, tt.o).Pool}[:members]
						ratio := storm(t, pools, 1000, tt.patience, s.handshake).Seconds() / 20
						if t.Logf("%.2f times the limit", ratio); ratio > tt.ratio {
							t.Errorf("want at most %v", tt.ratio)
						}
						time.Sleep(2 * time.Minute)
						e := pools[0].Endpoints()[0]
						if _, pending := e.pacer.Handshakes.Status(); pending != 0 || e.Leases() != 0 {
							t.Errorf("%d handshakes and %d leases are left", pending, e.Leases())
						}
						if took := storm(t, pools, 100, time.Minute, after(time.Second)); tt.o.Handshakes == 0 && took > 1500*time.Millisecond {
							t.Errorf("later clients took %v", took)
						}
					})
				})
			}
		}
	}
}

func TestStormFeedsItselfWithoutPacing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &loginServer{workers: 2, login: 200 * time.Millisecond}
		if took := storm(t, []*Pool{newRig(t, 1, Options{Unpaced: true}).Pool}, 200, 5*time.Second, s.handshake); took < stormEnd {
			t.Errorf("all were in after %v", took)
		}
	})
}

func TestStormEndsAtOneLoginASecond(t *testing.T) {
	for _, usual := range []time.Duration{50 * time.Millisecond, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			pools, s := []*Pool{newRig(t, 1, Options{}).Pool}, &loginServer{workers: 1, login: 1100 * time.Millisecond}
			storm(t, pools, 1, time.Minute, after(usual))
			took := storm(t, pools, 20, 5*time.Second, s.handshake)
			if t.Log(took); took > 5*22*time.Second {
				t.Errorf("usually %v: want at most five times the limit", usual)
			}
		})
	}
}

func TestLimitEndsAtAServerThatHasOnlyBecomeSlower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const login = 4 * time.Second
		pools := []*Pool{newRig(t, 1, Options{}).Pool}
		storm(t, pools, 1, time.Minute, after(50*time.Millisecond))
		var impatient sync.WaitGroup
		defer impatient.Wait()
		impatient.Go(func() { storm(t, pools, 20, 1500*time.Millisecond, after(login)) })
		var delay time.Duration
		for range 15 {
			delay += storm(t, pools, 30, 10*time.Second, after(login)) - login - time.Second/2
		}
		if t.Log(delay); delay > 5*login {
			t.Error("the limit has outlasted its trial, or has returned")
		}
	})
}

// When nobody is served, a slow backend looks like an overloaded one, and only a limit can tell.
func TestUselessLimitEndsAndReturnsEverMoreRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const login = 3 * time.Second
		p := newRig(t, 1, Options{}).Pool
		storm(t, []*Pool{p}, 1, time.Minute, after(50*time.Millisecond))
		var impatient sync.WaitGroup
		defer impatient.Wait()
		impatient.Go(func() { storm(t, []*Pool{p}, 100, time.Second, after(login)) })
		var trials, pauses []time.Duration
		for since, wasLimited := time.Now(), false; len(trials) < 4; time.Sleep(100 * time.Millisecond) {
			isLimited := p.Endpoints()[0].pacer.Handshakes.MayThrottle()
			switch {
			case time.Since(since) > time.Minute:
				t.Fatalf("limited: %v for a minute, after trials of %v", isLimited, trials)
			case isLimited == wasLimited:
				continue
			case isLimited:
				pauses = append(pauses, time.Since(since))
			default:
				trials = append(trials, time.Since(since))
			}
			since, wasLimited = time.Now(), isLimited
		}
		if t.Log(trials, pauses); slices.Max(trials) > 4*login || pauses[3] < 3*pauses[1] {
			t.Error("want trials of at most four logins' time, and pauses that double")
		}
	})
}

func TestPatientClientOutwaitsTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const login, timeout = 5 * time.Second, time.Second
		p := newRig(t, 1, Options{}).Pool
		storm(t, []*Pool{p}, 1, time.Minute, after(50*time.Millisecond))
		var impatient sync.WaitGroup
		defer impatient.Wait()
		impatient.Go(func() { storm(t, []*Pool{p}, 100, timeout, after(login)) })
		for i := 0; p.Waiting() == 0; i++ {
			if time.Sleep(time.Second); i == 60 {
				t.Fatal("no limit has begun")
			}
		}
		if took := storm(t, []*Pool{p}, 50, time.Minute, after(login)); took > login+2*timeout {
			t.Errorf("patient clients took %v", took)
		}
	})
}

// At the peaks every client fails, but no more arrive than before.
func TestSlowPhasesWithoutRetriesStartNoLimit(t *testing.T) {
	s := &healthyScenario{
		latency: func(*rand.Rand) float64 { return 3 }, scale: 1,
		drift:     func(t float64) float64 { return 0.52 - 0.5*math.Cos(2*math.Pi*t/20) },
		gap:       func(r *rand.Rand, _ float64) float64 { return r.ExpFloat64() / 40 },
		impatient: 1, timeout: func(*rand.Rand) float64 { return 2 }, attempts: 1,
	}
	if _, hasPaced := s.play(t, Options{}); hasPaced {
		t.Error("a client had to wait")
	}
}

func TestThawStartsNoLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, thaw := newRig(t, 1, Options{}).Pool, time.Now().Add(15*time.Second)
		backend := func(conn context.Context) <-chan struct{} {
			if left := time.Until(thaw); left < 10*time.Second {
				return after(max(left, 0) + 100*time.Millisecond)(conn)
			}
			return after(100 * time.Millisecond)(conn)
		}
		var clients sync.WaitGroup
		for i := range 1500 {
			clients.Go(func() { shake(t, p, clientAddr(i), 2*time.Second, backend) })
			time.Sleep(20 * time.Millisecond)
		}
		if clients.Wait(); p.HasPaced() {
			t.Error("a client had to wait")
		}
	})
}

// Some clients are still served in these overloads, so the backend has to show its queue.
func TestStormEndsBesidePatientClients(t *testing.T) {
	testkit.Slow(t)
	for name, tt := range map[string]struct {
		interval time.Duration // between impatient clients; the backend needs 20 ms
		within   time.Duration
	}{
		"in a burst":    {time.Millisecond, time.Minute},
		"one after one": {15 * time.Millisecond, 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, s := newRig(t, 1, Options{}).Pool, &loginServer{workers: 10, login: 200 * time.Millisecond}
				var patient, impatient sync.WaitGroup
				defer patient.Wait()
				for i := range 600 {
					patient.Go(func() {
						if time.Sleep(time.Duration(i) * time.Second / 5); !shake(t, p, clientAddr(5000+i), time.Minute, s.handshake) {
							t.Errorf("patient client %d has failed", i)
						}
					})
				}
				began := time.Now()
				for i := range 1000 {
					time.Sleep(tt.interval)
					impatient.Go(func() {
						for time.Since(began) < stormEnd && !shake(t, p, clientAddr(i), 3*time.Second, s.handshake) {
							time.Sleep(time.Duration(1000+i) * 2 * time.Millisecond)
						}
					})
				}
				impatient.Wait()
				if t.Log(time.Since(began)); time.Since(began) > tt.within {
					t.Errorf("want at most %v", tt.within)
				}
			})
		})
	}
}

func TestOutsiderSlowsNobody(t *testing.T) {
	const login = 5 * time.Second
	for name, tt := range map[string]struct {
		addresses int
		paths     []responder // of the outsider, each for 10 s
	}{
		"slow logins":          {1000, []responder{after(login)}},
		"handshakes that hang": {1000, []responder{never}},
		"a faked rise":         {1, []responder{after(time.Millisecond), after(login), never}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newRig(t, 1, Options{}).Pool
				var outsider sync.WaitGroup
				defer outsider.Wait()
				outsider.Go(func() {
					for i := range 1200 {
						outsider.Go(func() { shake(t, p, clientAddr(5000+i%tt.addresses), 2*time.Second, tt.paths[i/200%len(tt.paths)]) })
						time.Sleep(50 * time.Millisecond)
					}
				})
				for range 6 {
					time.Sleep(5 * time.Second)
					if took := storm(t, []*Pool{p}, 200, time.Minute, after(login)); took > login+time.Second/2 {
						t.Errorf("the others took %v", took)
					}
				}
			})
		})
	}
}

func TestHangingHandshakesDoNotProlongAStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, s := newRig(t, 1, Options{}).Pool, &loginServer{workers: 10, login: 200 * time.Millisecond}
		for i := range 200 {
			time.AfterFunc(time.Duration(i)*time.Second/4, func() { shake(t, p, clientAddr(i), time.Minute, never) })
		}
		took := storm(t, []*Pool{p}, 1000, 5*time.Second, s.handshake)
		if t.Log(took); took > time.Minute {
			t.Error("want at most three times the limit")
		}
	})
}

func TestHangingHandshakesDoNotBlockAFixedLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRig(t, 1, Options{Handshakes: 2}).Pool
		for _, server := range []responder{after(time.Millisecond), never, never} {
			shake(t, p, clientAddr(0), 300*time.Millisecond, server)
		}
		if took := storm(t, []*Pool{p}, 100, time.Minute, after(time.Millisecond)); took > 2*time.Second {
			t.Errorf("the others took %v", took)
		}
	})
}

func TestRetryingClientsDoNotOvertakeAHandover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRig(t, 1, Options{Handshakes: 1}).Pool
		var clients sync.WaitGroup
		defer clients.Wait()
		clients.Go(func() { storm(t, []*Pool{p}, 200, 2*time.Second, after(100*time.Millisecond)) })
		for range 10 {
			time.Sleep(time.Second / 2)
			l := p.NewLease(Request{})
			l.Admission().ExpectHandshake(clientAddr(0))
			l.Admission().ExpectHandover()
			if err := l.AcquireContext(t.Context(), time.Now().Add(time.Second)); err != nil {
				t.Error(err)
			}
			l.Release()
		}
	})
}

func TestRequestsAndHandshakesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRig(t, 1, Options{Rate: 100}).Pool
		var clients sync.WaitGroup
		defer clients.Wait()
		clients.Go(func() { storm(t, []*Pool{p}, 1000, time.Minute, after(time.Millisecond)) })
		for range 10 {
			time.Sleep(time.Second / 2)
			l, began := p.NewLease(Request{}), time.Now()
			if err := l.AcquireContext(t.Context(), time.Time{}); err != nil || time.Since(began) > 30*time.Millisecond {
				t.Errorf("a request has waited %v behind %d handshakes: %v", time.Since(began), p.Waiting(), err)
			}
			l.Connected(0)
			l.Release()
		}
	})
}

func TestFailingEndpointIsNoSpareRoom(t *testing.T) {
	for _, endpoints := range []int{3, minIndexed + 1} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, endpoints, Options{Policy: LeastConnections})
			run := func(failing ...int) (failures int) {
				for range 100 * endpoints {
					if l := r.connect(Request{}); slices.Contains(failing, l.Backend().Index) {
						l.Responded(503)
						l.Release()
						failures++
					} else {
						l.Responded(101)
					}
					pass(time.Millisecond)
				}
				return failures
			}
			if failures := run(0); failures > 20 {
				t.Errorf("%d endpoints: the failing one got %d clients, and an equal share is 100", endpoints, failures)
			}
			pass(maxPause)
			run()
			wants(t, "after its recovery", []int{r.Endpoints()[0].Leases()}, r.Endpoints()[1].Leases())
		})
	}
}
