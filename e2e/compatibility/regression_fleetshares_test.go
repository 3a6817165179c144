//go:build linux

package compatibility

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
)

// Under least-connections, a member of 1.6.0 at which no client enters gets nearly a third of the ordinary clients.
//
//ci:not-latest /*/works-on-* // the runs of releases mostly wait, and say nothing about this tree
func TestReleasesRegressionsInFleetShares(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		hurtBy170("two entrances", shareSetup{entrances: 2, longestSession: 2 * time.Second}.run),
		hurtBy170("one entrance and a dip", shareSetup{entrances: 1, longestSession: 4 * time.Second, hasDip: true}.run),
	)
}

// A shareSetup is steady traffic at three members, the last of which runs 1.6.0.
type shareSetup struct {
	entrances      int // the first members
	longestSession time.Duration
	// hasDip makes the clients of the last member leave at once, for some seconds before the sample. Chance does that too, but not
	// within the time of a test.
	hasDip bool
}

func (s shareSetup) run(t *testing.T, program string) error {
	t.Helper()
	const old = 2
	const interval, maxPending = 20 * time.Millisecond, 16
	const beforeDip, beforeSample, sample = 250, 550, 400 // clients
	const leastPercent = 21                               // an entrance keeps its clients up to an eighth above the mean, which leaves about 29%
	programs := threeOf(program)
	programs[old] = harness.Release160.Program(t)
	f := startAppFleet(t, fleetOptions{programs: programs, balancer: []string{"kz:balancer.policy", "least-connections"}})
	users := f.newUsers(250)
	random := rand.New(rand.NewPCG(1, 2))
	pending := make(chan struct{}, maxPending) // lowers the rate on a starved machine
	var sessions sync.WaitGroup
	var served atomic.Int32
	for n := range beforeSample + sample {
		u := *users[n%len(users)] // a copy, which has no cookie
		sessionTime := time.Duration(random.Int64N(int64(s.longestSession)))
		pending <- struct{}{}
		sessions.Go(func() {
			c, member, err := u.connect(n % s.entrances)
			<-pending
			if err != nil {
				t.Error(err)
				return
			}
			defer illness.Leave(c)
			if member == old && n >= beforeSample {
				served.Add(1)
			}
			if isInDip := s.hasDip && member == old && n >= beforeDip && n < beforeSample; !isInDip {
				time.Sleep(sessionTime)
			}
		})
		time.Sleep(interval)
	}
	sessions.Wait()
	percent := 100 * served.Load() / sample
	if percent < leastPercent {
		return fmt.Errorf("the member of 1.6.0 serves %d%% of the clients, want at least %d%%", percent, leastPercent)
	}
	t.Logf("the member of 1.6.0 serves %d%% of the clients", percent)
	return nil
}
