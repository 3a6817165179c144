package members

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// A simulation runs a planner for each member, one tick at a time. Members hear each other's counts up to two ticks late.
type simulation struct {
	t        *testing.T
	rand     *rand.Rand
	hosts    []*host
	front    loadBalancer
	rate     int
	maxDelay int     // ticks that a client takes to reconnect
	lossRate float64 // of clients that never do
	churn    int     // clients that are replaced in each tick
	isPaused bool

	now, turn, clients int
	history            [][]MemberLoad
	returning          map[int][]trip // by the tick of their return
	closes, lastClose  int
	disturbed          map[int]bool
}

type host struct {
	MemberLoad
	planner RebalancePlanner
	clients []int // oldest first
	lag     int
	last    RebalanceEvent
}

type trip struct {
	client int
	from   *host
}

// A loadBalancer is a load balancer. It picks the host for a client that was last at from.
type loadBalancer func(s *simulation, from *host) *host

func leastConnections(s *simulation, _ *host) *host {
	open := slices.DeleteFunc(slices.Clone(s.hosts), func(h *host) bool { return h.IsFull })
	return slices.MinFunc(open, func(a, b *host) int { return len(a.clients)*b.Weight - len(b.clients)*a.Weight })
}

func roundRobin(s *simulation, _ *host) *host { s.turn++; return s.hosts[s.turn%len(s.hosts)] }
func random(s *simulation, _ *host) *host     { return s.hosts[s.rand.IntN(len(s.hosts))] }
func sticky(_ *simulation, from *host) *host  { return from }

// simulate runs test for many seeds, with a host for each count of clients.
func simulate(t *testing.T, f loadBalancer, counts []int, test func(*simulation)) {
	t.Helper()
	for seed := range uint64(*seeds) {
		s := &simulation{t: t, rand: rand.New(rand.NewPCG(seed, 0)), front: f, returning: map[int][]trip{}, disturbed: map[int]bool{}}
		s.rate, s.maxDelay = []int{2, 20, 500}[seed%3], []int{1, 2, 5, 15}[seed%4]
		for _, n := range counts {
			s.join(n)
		}
		if test(s); t.Failed() {
			t.Fatalf("seed %d: from %v to %v", seed, counts, s.history[s.now-1])
		}
	}
}

func (s *simulation) join(clients int) {
	h := &host{MemberLoad: MemberLoad{ID: strconv.Itoa(len(s.hosts)), Weight: 1}, lag: s.rand.IntN(3)}
	h.planner = RebalancePlanner{Self: h.ID, Report: func(e RebalanceEvent) { h.last = e }}
	for range clients {
		s.connect(h)
	}
	s.hosts = append(s.hosts, h)
}

func (s *simulation) connect(h *host) {
	s.clients++
	h.clients = append(h.clients, s.clients)
}

func (s *simulation) run(ticks int) {
	for end := s.now + ticks; s.now < end; s.now++ {
		for _, r := range s.returning[s.now] {
			to := s.front(s, r.from)
			to.clients = append(to.clients, r.client)
		}
		for range s.churn {
			if h := random(s, nil); len(h.clients) > 0 {
				h.clients = h.clients[1:]
				s.connect(random(s, nil))
			}
		}
		counts := make([]MemberLoad, len(s.hosts))
		for i, h := range s.hosts {
			h.Clients = len(h.clients)
			counts[i] = h.MemberLoad
		}
		s.history = append(s.history, counts)
		for i, h := range s.hosts {
			if view := slices.Clone(s.history[max(s.now-h.lag, 0)]); s.now >= h.lag && i < len(view) {
				view[i] = h.MemberLoad
				s.closeNewest(h, h.planner.Step(view, !s.isPaused, s.rate))
			}
		}
	}
}

func (s *simulation) closeNewest(h *host, n int) {
	if n > s.rate {
		s.t.Errorf("%d closes in a tick, at a rate of %d", n, s.rate)
	}
	kept := len(h.clients) - n
	for _, client := range h.clients[kept:] {
		s.closes, s.lastClose, s.disturbed[client] = s.closes+1, s.now, true
		if at := s.now + 1 + s.rand.IntN(s.maxDelay); s.rand.Float64() >= s.lossRate {
			s.returning[at] = append(s.returning[at], trip{client, h})
		}
	}
	h.clients = h.clients[:kept]
}

// settle runs until nobody has been closed for ten minutes, and requires that no planner intends to go on.
func (s *simulation) settle() {
	for s.run(600); s.now-s.lastClose < 600 && s.now < 3600; {
		s.run(10)
	}
	for _, h := range s.hosts {
		if h.planner.attempts > 0 {
			s.t.Errorf("member %s has not stopped", h.ID)
		}
	}
}

// wantShares requires each host to be within 15% of its share.
func (s *simulation) wantShares(shares ...int) {
	for i, share := range shares {
		if got := len(s.hosts[i].clients); math.Abs(float64(got-share)) > 0.15*float64(share) {
			s.t.Errorf("member %d has %d clients, want about %d (%s)", i, got, share, s.hosts[i].last)
		}
	}
}

func (s *simulation) wantEven() {
	s.wantShares(slices.Repeat([]int{total(s.history[s.now-1]) / len(s.hosts)}, len(s.hosts))...)
}

func (s *simulation) wantAtMost(what string, got, limit int) {
	if got > limit {
		s.t.Errorf("%d %s, want at most %d", got, what, limit)
	}
}
