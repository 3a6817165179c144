package upstream

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

var (
	healthySeed  = flag.Uint64("seed", 1, "of the first scenario with a healthy backend")
	healthyCases = flag.Uint64("cases", 200, "number of scenarios with a healthy backend")
)

type option[T any] struct {
	name  string
	value T
}

// choose picks an option, and adds its name to the description of s.
func choose[T any](s *healthyScenario, random *rand.Rand, options []option[T]) T {
	o := options[random.IntN(len(options))]
	s.description += o.name + "; "
	return o.value
}

// The latencies of logins, in seconds. None depends on the number of clients.
var latencies = []option[func(*rand.Rand) float64]{
	{"constant latency", func(*rand.Rand) float64 { return 4 }},
	{"nearly constant latency", func(r *rand.Rand) float64 { return 5.5 + r.NormFloat64()/10 }},
	{"uniform latency", func(r *rand.Rand) float64 { return 0.2 + 4.8*r.Float64() }},
	{"exponential latency", func(r *rand.Rand) float64 { return 2 * r.ExpFloat64() }},
	{"mostly fast", func(r *rand.Rand) float64 { return []float64{0.05, 0.05, 0.05, 0.05, 6}[r.IntN(5)] }},
	{"half fast", func(r *rand.Rand) float64 { return []float64{0.05, 4}[r.IntN(2)] }},
	{"mostly slow", func(r *rand.Rand) float64 { return []float64{0.05, 7, 7, 7, 7}[r.IntN(5)] }},
	{"lognormal latency", func(r *rand.Rand) float64 { return 1.5 * math.Exp(1.2*r.NormFloat64()) }},
	{"Pareto latency", func(r *rand.Rand) float64 { return 0.8 / math.Pow(1-r.Float64(), 1/1.1) }},
}

// The drifts give the factor of the latency at a time in seconds.
var drifts = []option[func(float64) float64]{
	{"no drift", func(float64) float64 { return 1 }},
	{"waves of 30 s", func(t float64) float64 { return 0.52 - 0.48*math.Cos(2*math.Pi*t/30) }},
	{"waves of 100 s", func(t float64) float64 { return 0.52 - 0.48*math.Cos(2*math.Pi*t/100) }},
	{"a ramp", func(t float64) float64 { return min(0.02+t/100, 1) }},
	{"a sawtooth", func(t float64) float64 { return 0.02 + math.Mod(t, 20)/20 }},
	{"steps", func(t float64) float64 { return []float64{0.02, 1}[int(t/25)%2] }},
	{"a new level each second", func(t float64) float64 { return rand.New(rand.NewPCG(7, uint64(t))).Float64() }},
}

// The traffics give the time from one client to the next, in seconds.
var traffics = []option[func(r *rand.Rand, t float64) float64]{
	{"a client every 2 s", func(r *rand.Rand, _ float64) float64 { return 2 * r.ExpFloat64() }},
	{"3 clients a second", func(r *rand.Rand, _ float64) float64 { return r.ExpFloat64() / 3 }},
	{"12 clients a second", func(r *rand.Rand, _ float64) float64 { return r.ExpFloat64() / 12 }},
	{"bursts beside steady clients", func(r *rand.Rand, t float64) float64 {
		if math.Mod(t, 40) < 0.5 {
			return r.ExpFloat64() / 600
		}
		return r.ExpFloat64() / 5
	}},
	{"bursts alone", func(r *rand.Rand, t float64) float64 {
		if math.Mod(t, 15) < 0.5 {
			return r.ExpFloat64() / 300
		}
		return 15 - math.Mod(t, 15)
	}},
}

// The timeouts of impatient clients, in seconds.
var timeouts = []option[func(*rand.Rand) float64]{
	{"leave after 1 s", func(*rand.Rand) float64 { return 1 }},
	{"leave after 2 s", func(*rand.Rand) float64 { return 2 }},
	{"leave after 5 s", func(*rand.Rand) float64 { return 5 }},
	{"leave after 0.5 to 4 s", func(r *rand.Rand) float64 { return 0.5 + 3.5*r.Float64() }},
}

// A healthyScenario is two minutes at a backend that runs any number of logins in parallel.
type healthyScenario struct {
	description string
	seed        uint64
	latency     func(*rand.Rand) float64
	drift       func(float64) float64
	gap         func(*rand.Rand, float64) float64
	impatient   float64 // share of the clients
	timeout     func(*rand.Rand) float64
	attempts    int     // of an impatient client
	scale       float64 // of the latency, and of the other clients' timeout
}

func newHealthyScenario(seed uint64) *healthyScenario {
	s, random := &healthyScenario{seed: seed}, rand.New(rand.NewPCG(seed, 0))
	s.latency, s.drift, s.gap = choose(s, random, latencies), choose(s, random, drifts), choose(s, random, traffics)
	s.impatient = choose(s, random, []option[float64]{{"none", 0}, {"a sixth", 1.0 / 6}, {"a third", 1.0 / 3}, {"half", 0.5}, {"half", 0.5}})
	s.timeout = choose(s, random, timeouts)
	s.attempts = choose(s, random, []option[int]{{"one attempt", 1}, {"three attempts", 3}, {"twenty attempts", 20}})
	s.scale = choose(s, random, []option[float64]{{"the others wait for 5 s", 0.5}, {"the others wait for 10 s", 1}, {"the others wait for 25 s", 2.5}})
	return s
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// play returns whether each client got in, and whether any had to wait.
func (s *healthyScenario) play(t *testing.T, o Options) (isIn []bool, hasPaced bool) {
	synctest.Test(t, func(t *testing.T) {
		var arrivals []float64
		for at, random := 0.0, rand.New(rand.NewPCG(s.seed, 1)); at < 120; at += s.gap(random, at) {
			arrivals = append(arrivals, at)
		}
		p, began := newRig(t, 1, o).Pool, time.Now()
		isIn = make([]bool, len(arrivals))
		var clients sync.WaitGroup
		for i, at := range arrivals {
			time.Sleep(seconds(at) - time.Since(began))
			clients.Go(func() { isIn[i] = s.client(t, p, i, began) })
		}
		clients.Wait()
		hasPaced = p.HasPaced()
	})
	return isIn, hasPaced
}

// client draws the same timeout and latencies in each play.
func (s *healthyScenario) client(t *testing.T, p *Pool, i int, began time.Time) bool {
	random := rand.New(rand.NewPCG(s.seed, uint64(2+i)))
	timeout, attempts := 10*s.scale, 1
	if random.Float64() < s.impatient {
		timeout, attempts = s.timeout(random), s.attempts
	}
	for range attempts {
		latency := s.scale * s.latency(random)
		backend := func(conn context.Context) <-chan struct{} {
			return after(seconds(latency * s.drift(time.Since(began).Seconds())))(conn)
		}
		if shake(t, p, clientAddr(i), seconds(timeout), backend) {
			return true
		}
		time.Sleep(seconds(random.Float64()))
	}
	return false
}

// Pacing is never worse than doing nothing. Without it, no client waits, so a run in which none has waited needs no control.
//
//ci:sequential
func TestPacingFailsNoClientOfAHealthyBackend(t *testing.T) {
	testkit.Slow(t)
	for seed := *healthySeed; seed < *healthySeed+*healthyCases; seed++ {
		s := newHealthyScenario(seed)
		with, hasPaced := s.play(t, Options{})
		if !hasPaced {
			continue
		}
		without, _ := s.play(t, Options{Unpaced: true})
		harmed := 0
		for i := range with {
			if without[i] && !with[i] {
				harmed++
			}
		}
		report := fmt.Sprintf("-seed %d: %spacing has failed %d of %d clients", seed, s.description, harmed, len(with))
		if harmed > 0 {
			t.Error(report)
		} else {
			t.Log(report)
		}
	}
}
