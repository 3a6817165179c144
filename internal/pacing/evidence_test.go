package pacing

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestOnlyAQueueRespondsInOrderAndFurtherApart(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, tt := range map[string]struct {
		latency func(i int) int // of a handshake that begins at i, both in ms
		isQueue bool
	}{
		"a queue that serves 100 a second": {func(i int) int { return 9 * i }, true},
		"the same with uneven logins":      {func(i int) int { return 9*i + random.IntN(100) }, true},
		"constant":                         {func(int) int { return 5000 }, false},
		"random":                           {func(int) int { return random.IntN(60000) }, false},
		"rising by a second each second":   {func(i int) int { return i }, false},
		"a step":                           {func(i int) int { return i / 2000 * 8000 }, false},
	} {
		type response struct{ began, at time.Time }
		var responses []response
		for i := range 4000 {
			responses = append(responses, response{time.UnixMilli(int64(i)), time.UnixMilli(int64(i + tt.latency(i)))})
		}
		slices.SortFunc(responses, func(a, b response) int { return a.at.Compare(b.at) })
		var order queueOrder
		isQueue := slices.ContainsFunc(responses, func(r response) bool {
			order.add(r.at, r.began)
			return order.showsQueue(r.at)
		})
		if isQueue != tt.isQueue {
			t.Errorf("%s: shows a queue: %v", name, isQueue)
		}
	}
}

func TestBacklogKeepsGrowingOnlyAtAServerThatFallsBehind(t *testing.T) {
	for name, tt := range map[string]struct {
		responses func(second int) int // to 100 handshakes a second
		grows     bool
	}{
		"half are answered":     {func(int) int { return 50 }, true},
		"a few hang":            {func(int) int { return 90 }, false},
		"frozen":                {func(int) int { return 0 }, false},
		"logins of 40 s":        {func(s int) int { return min(s/40, 1) * 100 }, false},
		"it catches up in turn": {func(s int) int { return 50 + s/20%2*100 }, false},
	} {
		var b backlog
		var lateAt time.Time
		grows := false
		for second := range 120 {
			now := time.Unix(int64(second), 0)
			for range 100 {
				b.add(now, lateAt)
			}
			if n := tt.responses(second); n > 0 {
				b.size, lateAt = b.size-n, now
			}
			grows = grows || b.keepsGrowing()
		}
		if grows != tt.grows {
			t.Errorf("%s: keeps growing: %v", name, grows)
		}
	}
}

func TestOutcomesRewardPatience(t *testing.T) {
	type clients map[time.Duration]int // by their wait
	const s = time.Second
	for name, tt := range map[string]struct {
		served, departed clients
		age              time.Duration
		want             bool
	}{
		"one patient client among many others": {clients{4 * s: 1}, clients{s: 1000, 3 * s: 1000}, 50 * s, true},
		"the same, long ago":                   {clients{4 * s: 1}, clients{s: 1000}, 70 * s, false},
		"a heavy tail":                         {clients{2 * s: 20}, clients{s: 1000, 10 * s: 5}, 0, true},
		"the patient ones fail too":            {clients{2 * s: 20, 8 * s: 5}, clients{s: 100, 10 * s: 50}, 0, false},
		"a timer that is late":                 {clients{5*s + s/10: 1}, clients{5 * s: 100}, 0, false},
	} {
		var o waitHistograms
		o.decay(time.Unix(0, 0))
		for wait, n := range tt.served {
			for range n {
				o.addServed(wait)
			}
		}
		for wait, n := range tt.departed {
			for range n {
				o.addTimedOut(wait)
			}
			if got := o.longestTimeout(); got <= wait {
				t.Errorf("%s: the longest patience is %v after a wait of %v", name, got, wait)
			}
		}
		if o.decay(time.Unix(0, 0).Add(tt.age)); o.waitingPaysOff() != tt.want {
			t.Errorf("%s: got %v", name, !tt.want)
		}
	}
}
