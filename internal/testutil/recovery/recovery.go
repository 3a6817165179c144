// Package recovery tests that an overload ends when its cause does.
//
// [Run] loads a system to 70% of its capacity with clients that give up and retry, and disturbs it once:
//
//	warm-up │ baseline │ disturbance │ recovery │ every second needs 90% of the baseline
//	  3 s       2 s         6 s          4 s                     10 s
//
// All of it happens in a [synctest] bubble. A [Server] stands for the resource behind the queue under test, and a [Loop] for
// the event loop and the network.
package recovery

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// The phases of a run, in seconds since its start.
const (
	baselineStart    = 3
	disturbanceStart = 5
	disturbanceEnd   = 11
	verdictStart     = disturbanceEnd + 4 // so the first second that counts ends 5 s after the disturbance
	verdictSeconds   = 10
)

const (
	utilization = 0.7
	required    = 0.9 // of the baseline
	surgeFactor = 4
	maxAttempts = 3
	// firstBackoff is the mean delay before a client's first retry. It doubles with each.
	firstBackoff = 500 * time.Millisecond
)

// A Disturbance is what overloads the system.
type Disturbance string

// The disturbances.
const (
	Freeze Disturbance = "freeze" // the server finishes nothing
	Surge  Disturbance = "surge"  // four times as many clients arrive
)

// A Scenario describes the load and the server.
type Scenario struct {
	Capacity    int           // of the whole system, in successes a second
	Timeout     time.Duration // after which a client gives up an attempt
	ServiceTime time.Duration // of one job at the server
	Workers     int           // jobs that the server does at a time, in the order of arrival; 0 is unlimited
	Only        Disturbance   // "" runs each
	// Backlog postpones the verdict, for a server that has to finish work which no limit has kept from it.
	Backlog time.Duration
}

// An Attempt makes one request, and reports whether it has succeeded. The client gives up when ctx ends, and a later success
// does not count. Each attempt has a goroutine of its own.
type Attempt func(ctx context.Context) bool

// A Setup builds the system under test in front of server. It runs in the bubble.
type Setup func(t *testing.T, server *Server) Attempt

// Run has a subtest for each disturbance, which fails unless the system recovers from it.
func Run(t *testing.T, s Scenario, setup Setup) {
	t.Helper()
	for _, d := range []Disturbance{Freeze, Surge} {
		if s.Only != "" && s.Only != d {
			continue
		}
		t.Run(string(d), func(t *testing.T) {
			r := s.measure(t, d, setup)
			t.Logf("successes a second: %v, disturbed %v, then %v",
				r.successes[:disturbanceStart], r.successes[disturbanceStart:disturbanceEnd], r.successes[disturbanceEnd:])
			if err := r.verdict(); err != nil {
				t.Error(err)
			}
		})
	}
}

// A run is one scenario with one disturbance.
type run struct {
	Scenario
	attempt Attempt
	start   time.Time
	clients sync.WaitGroup

	mu        sync.Mutex
	successes []int // by second
	failures  int
}

func (s Scenario) measure(t *testing.T, d Disturbance, setup Setup) *run {
	var r *run
	synctest.Test(t, func(t *testing.T) {
		server := &Server{serviceTime: s.ServiceTime, freeAt: make([]time.Time, s.Workers)}
		r = &run{Scenario: s, attempt: setup(t, server), successes: make([]int, verdictStart+int(s.Backlog.Seconds())+verdictSeconds)}
		r.start = time.Now()
		if d == Freeze {
			server.freeze(r.start.Add(disturbanceStart*time.Second), r.start.Add(disturbanceEnd*time.Second))
		}
		r.sendClients(t.Context(), d)
		r.clients.Wait()
	})
	return r
}

func (r *run) second() int { return int(time.Since(r.start) / time.Second) }

func (r *run) hasEnded() bool { return r.second() >= len(r.successes) }

// sendClients is an open loop: clients arrive however the earlier ones fare.
func (r *run) sendClients(ctx context.Context, d Disturbance) {
	random := rand.New(rand.NewPCG(1, 1))
	for !r.hasEnded() {
		rate := utilization * float64(r.Capacity)
		if d == Surge && r.second() >= disturbanceStart && r.second() < disturbanceEnd {
			rate *= surgeFactor
		}
		backoff := firstBackoff/2 + time.Duration(random.Int64N(int64(firstBackoff)))
		r.clients.Go(func() { r.client(ctx, backoff) })
		time.Sleep(time.Duration(float64(time.Second) / rate))
	}
}

func (r *run) client(ctx context.Context, backoff time.Duration) {
	for i := 0; i < maxAttempts && !r.hasEnded() && !r.try(ctx); i++ {
		time.Sleep(backoff << i)
	}
}

func (r *run) try(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	result := make(chan bool, 1)
	r.clients.Go(func() { result <- r.attempt(ctx) })
	ok := Await(ctx, result)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !ok {
		r.failures++
	} else if !r.hasEnded() {
		r.successes[r.second()]++
	}
	return ok
}

func (r *run) verdict() error {
	baseline, worst := slices.Min(r.successes[baselineStart:disturbanceStart]), slices.Min(r.successes[len(r.successes)-verdictSeconds:])
	switch offered := utilization * float64(r.Capacity); {
	case float64(baseline) < required*offered:
		return fmt.Errorf("bad scenario: %d of %.0f clients a second succeed before the disturbance", baseline, offered)
	case r.failures == 0:
		return fmt.Errorf("bad scenario: with a timeout of %v, the disturbance fails no attempt", r.Timeout)
	case float64(worst) < required*float64(baseline):
		return fmt.Errorf("no recovery: %d successes a second after the disturbance, %d before it", worst, baseline)
	}
	return nil
}

// Await returns the result, or false if ctx ends first.
func Await(ctx context.Context, result <-chan bool) bool {
	select {
	case ok := <-result:
		return ok
	case <-ctx.Done():
		return false
	}
}
