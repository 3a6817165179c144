//go:build linux

package fleets

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/sim/scenario"
	"github.com/kzfast/kzfast/internal/testutil/sim/world"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

const (
	rareGap       = time.Minute // between two visitors
	sparseGap     = time.Second // on average
	steadyGap     = time.Second / 8
	burstSize     = 60 // visitors, within a second
	burstInterval = 14 * time.Second

	minRegularPause = time.Second // between two visits
	maxRegularPause = 12 * time.Second
)

// A pace limits the traffic in a part of a scenario.
type pace int

const (
	fullPace   pace = iota // as the scenario says
	sparsePace             // a visitor a second
	rarePace               // a visitor a minute, and no regulars
	quietPace              // nobody who might get to the last member
)

// A user is what lasts from one attempt or visit to the next.
type user struct {
	name string
	jar  http.CookieJar
	rand *rand.Rand
	home *member // that has last served it; nil after a failure of its own
}

// newUser returns the user with a given number among those of its role. Its random numbers are the same in both worlds.
func (f *fleet) newUser(r role, n int) *user {
	u := &user{name: fmt.Sprint(r, n), jar: testkit.Must(cookiejar.New(nil))}
	var seed [32]byte
	copy(seed[:], fmt.Sprint(u.name, " ", f.Seed))
	u.rand = rand.New(rand.NewChaCha8(seed))
	return u
}

func (f *fleet) startTraffic() {
	go f.sendResidents()
	go f.sendVisitors()
	if f.Is("users", "returning") {
		regulars := regularsPerMember * f.size
		for i := range regulars {
			go f.sendRegular(f.newUser(regular, i), firstArrival(i, regulars))
		}
	}
}

// endTraffic returns when all clients have left.
func (f *fleet) endTraffic() {
	f.end = f.now()
	for _, c := range f.clients {
		if c.role == resident {
			c.quit.Reset(0)
		}
	}
	f.present.Wait()
}

// firstArrival spreads n arrivals evenly over the middle of the time before the onset.
func firstArrival(i, n int) time.Duration { return onset/5 + onset/2*time.Duration(i)/time.Duration(n) }

func (f *fleet) sendResidents() {
	for i := range f.residents {
		f.sleepUntil(firstArrival(i, f.residents))
		f.admit(resident, f.newUser(resident, i), 0)
	}
}

func (f *fleet) sendRegular(u *user, first time.Duration) {
	f.sleepUntil(first)
	for !f.isOver() && !f.isLooping {
		if f.isExpected(u) {
			<-f.admit(regular, u, 0)
		}
		time.Sleep(scenario.Between(u.rand, minRegularPause, maxRegularPause))
	}
}

// isExpected reports whether the pace lets a regular come.
func (f *fleet) isExpected(u *user) bool {
	if f.pace == quietPace {
		return f.hasCookieAffinity() && u.home != nil && u.home != f.last()
	}
	return f.pace != rarePace
}

func (f *fleet) sendVisitors() {
	r := rand.New(rand.NewPCG(f.Seed, 0))
	f.sleepUntil(onset)
	latest := onset
	for n := 0; ; n++ {
		time.Sleep(f.gap(n, r))
		if f.isOver() || f.isLooping {
			return
		}
		isTooEarly := f.pace == rarePace && f.now() < latest+rareGap
		if f.pace != quietPace && !isTooEarly {
			latest = f.now()
			f.sendVisitor(n, r)
		}
	}
}

func (f *fleet) sendVisitor(n int, r *rand.Rand) {
	var stay time.Duration
	if !f.Is("visits", "short") {
		stay = scenario.Between(r, 2*time.Second, 8*time.Second) + f.dropsAfter()
	}
	if f.Is("visits", "rejected") && r.IntN(5) == 0 {
		f.admit(rejected, f.newUser(rejected, n), stay)
		return
	}
	f.visitors++
	f.admit(visitor, f.newUser(visitor, n), stay)
}

// gap returns the time between visitor n and the one before it.
func (f *fleet) gap(n int, r *rand.Rand) time.Duration {
	mean := f.meanGap
	switch {
	case f.pace != fullPace:
		mean = sparseGap
	case !f.Is("traffic", "bursty"):
	case n == 0:
		return f.illSince() - onset + time.Second // so that the cluster has visitors to learn from
	case n%burstSize == 0:
		return burstInterval
	default:
		mean = time.Second / burstSize
	}
	return scenario.Between(r, 0, 2*mean)
}

func (f *fleet) thinIfRare() {
	if f.Is("traffic", "rare") {
		f.pace = rarePace
	}
}

// admit starts a visit of u, and returns a channel that is closed at its end.
func (f *fleet) admit(r role, u *user, stay time.Duration) <-chan struct{} {
	c := &client{f: f, role: r, name: u.name, user: u, arrival: f.now(), stay: stay}
	f.clients = append(f.clients, c)
	f.present.Add(1)
	hasLeft := make(chan struct{})
	f.hostOf(u.name).Start(u.name, func() {
		defer f.present.Done()
		defer close(hasLeft)
		c.run()
	})
	return hasLeft
}

// hostOf returns the host from which a user connects.
func (f *fleet) hostOf(user string) *world.Host {
	if f.Is("addresses", "shared") {
		return f.w.Host("office")
	}
	return f.w.Host(user)
}
