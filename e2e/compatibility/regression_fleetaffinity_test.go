//go:build linux

package compatibility

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/illness"
	"github.com/kzfast/kzfast/internal/admin/api"
)

const (
	// batchGap separates clients whose outcomes a member must not count together. It counts them by the second.
	batchGap = 2 * time.Second
	// quietTime lets a member settle its clients' outcomes, and the others hear of them. A fleet that works shows no event
	// for which a test could wait instead.
	quietTime = 9 * time.Second
)

// Clients keep their backend when another client fails, when one page is broken, and during a deploy.
func TestReleasesRegressionsInFleetAffinity(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{"one failure in an office", failOneInOffice},
		regression{"one failure among strangers", failOneAmongStrangers},
		regression{"broken pictures", requestBrokenPictures},
		regression{"deploy", deployInTurn},
	)
}

// home is the member to which clients have affinity. They enter there too, so that no relay can time out on a starved machine.
const home = 0

func failOneInOffice(t *testing.T, program string) error {
	t.Helper()
	f := startAppFleet(t, fleetOptions{programs: threeOf(program)})
	users := f.newUsers(16)
	for _, u := range users {
		u.ip = users[0].ip
	}
	failOne(f, users[0], users[1:])
	colleague := *users[1] // a copy, which keeps its cookie
	return errors.Join(checkAllReturnHome(users[1:]), checkCookieIsExplained(&colleague))
}

// failOneAmongStrangers has enough addresses that a balancer which hashes them to 64 bits confuses one with that of the failed user.
func failOneAmongStrangers(t *testing.T, program string) error {
	t.Helper()
	f := startAppFleet(t, fleetOptions{programs: threeOf(program)})
	users := f.newUsers(150)
	failOne(f, users[0], users[1:])
	return checkAllReturnHome(users[1:])
}

// failOne gives all users affinity to [home], whose backend then closes the connection of one with 1011.
func failOne(f *appFleet, unlucky *fleetUser, others []*fleetUser) {
	t := f.T
	t.Helper()
	if err := checkAllReturnHome(others); err != nil {
		t.Fatalf("before the failure: %v", err)
	}
	time.Sleep(batchGap)
	c, _, err := unlucky.connect(home)
	if err != nil {
		t.Fatal(err)
	}
	_, err = illness.Request(c, illness.BadRequest)
	_ = c.Close()
	if !errors.As(err, new(*harness.Closed)) {
		t.Fatalf("a bad request gives %v, want a close", err)
	}
	time.Sleep(quietTime)
}

// checkAllReturnHome has the users visit at the same time, so that the success of one cannot change where another is sent.
func checkAllReturnHome(users []*fleetUser) error {
	var lost atomic.Int32
	var visits sync.WaitGroup
	for _, u := range users {
		visits.Go(func() {
			member, err := u.visit(home)
			if err != nil {
				u.fleet.T.Error(err)
			} else if member != home {
				lost.Add(1)
			}
		})
	}
	visits.Wait()
	if lost.Load() > 0 {
		return fmt.Errorf("%d of %d other users lose their backend", lost.Load(), len(users))
	}
	return nil
}

// checkCookieIsExplained requires 'kzfast balancer URI' to send a user home because of its cookie. The fleet is idle, so load is
// no true reason.
func checkCookieIsExplained(u *fleetUser) error {
	f := u.fleet
	f.T.Helper()
	m := f.Members[home]
	var choice api.Choice
	if err := json.Unmarshal([]byte(m.Operate(m.Program, "balancer", f.uri, "--client", u.ip, "--cookie", u.cookie)), &choice); err != nil {
		f.T.Fatal(err)
	}
	creditsCookie := func(v api.Verdict) bool {
		return v.Target == choice.Target && strings.Contains(v.Reason, "cookie") && !strings.Contains(v.Reason, "busier")
	}
	if f.memberOf(choice.Target) != home || !slices.ContainsFunc(choice.Reasons, creditsCookie) {
		return fmt.Errorf("'kzfast balancer' prints %+v, want %s because of the cookie", choice, m.Name)
	}
	return nil
}

// requestBrokenPictures has ten shoppers at [home], one of which opens a page whose pictures return 500. That member is quiet
// afterwards, while the shoppers of the others go on.
func requestBrokenPictures(t *testing.T, program string) error {
	t.Helper()
	const shoppers, pictures = 10, 12
	f := startAppFleet(t, fleetOptions{programs: threeOf(program), isSite: true, balancer: []string{"kz:balancer.policy", "round-robin"}})
	var atHome, elsewhere []shopper
	harness.Eventually(t, harness.Patience, func() bool {
		if s := f.newShopper(); s.openCart() != home {
			elsewhere = append(elsewhere, s)
		} else if len(atHome) < shoppers {
			atHome = append(atHome, s)
		}
		return len(atHome) == shoppers && len(elsewhere) >= shoppers
	}, "the shoppers are not spread over the members")
	time.Sleep(batchGap)
	for range pictures {
		atHome[0].get(brokenPicture, http.StatusInternalServerError)
	}
	for i, began := 0, time.Now(); time.Since(began) < quietTime; i++ {
		elsewhere[i%len(elsewhere)].openCart()
		time.Sleep(time.Second / 2)
	}
	if lost := slices.DeleteFunc(atHome, func(s shopper) bool { return s.openCart() == home }); len(lost) > 0 {
		return fmt.Errorf("%d of %d shoppers lose their carts", len(lost), shoppers)
	}
	return nil
}

// deployInTurn has each backend drop its connections and respond with 503 for a while, one after the other.
func deployInTurn(t *testing.T, program string) error {
	t.Helper()
	const usersEach, downtime = 20, 8 * time.Second
	f := startAppFleet(t, fleetOptions{programs: threeOf(program)})
	connected := stayConnected(f, f.newUsers(usersEach*len(f.Members)))
	isWhole := func() bool {
		sum := 0
		for _, n := range connected() {
			sum += n
		}
		return sum == usersEach*len(f.Members)
	}
	harness.Eventually(t, harness.Patience, isWhole, "not all users connect")
	for _, b := range f.backends {
		b.goDown()
		time.Sleep(downtime)
		b.comeUp()
	}
	harness.Eventually(t, harness.Patience, isWhole, "not all users return")

	var errs []error
	if counts := connected(); slices.Min(counts) < usersEach/2 {
		errs = append(errs, fmt.Errorf("the users end as %v, want about %d at each member", counts, usersEach))
	}
	if !harness.Holds(harness.Patience/2, f.isAllActive) {
		errs = append(errs, fmt.Errorf("the members stay %v, %v and %v", f.states(0), f.states(1), f.states(2)))
	}
	return errors.Join(errs...)
}

// stayConnected spreads users over the entrances, and has them reconnect until the test ends. The result counts them by member.
func stayConnected(f *appFleet, users []*fleetUser) (connected func() []int) {
	const retryInterval = time.Second
	ctx := f.T.Context()
	counts := make([]atomic.Int32, len(f.Members))
	var running sync.WaitGroup
	f.T.Cleanup(running.Wait)
	for i, u := range users {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(retryInterval) {
				c, member, err := u.connect(i % len(f.Members))
				if err != nil {
					continue
				}
				stop := context.AfterFunc(ctx, func() { _ = c.Close() })
				counts[member].Add(1)
				_, _ = c.Next() // the backend sends nothing, so this waits for the end
				counts[member].Add(-1)
				stop()
				_ = c.Close()
			}
		})
	}
	return func() (list []int) {
		for i := range counts {
			list = append(list, int(counts[i].Load()))
		}
		return list
	}
}
