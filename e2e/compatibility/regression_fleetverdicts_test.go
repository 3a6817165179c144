//go:build linux

package compatibility

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A member that can serve its clients gets them, and raises no alarm.
func TestReleasesRegressionsInFleetVerdicts(t *testing.T) {
	t.Parallel()
	checkRegressions(t,
		regression{"repaired member with few clients", repairWithFewClients},
		regression{"repaired member that is enabled", repairAndEnable},
		regression{"member behind a VPN", connectThroughVPN},
		regression{"browsers that upgrade at a site", upgradeAtSite},
	)
}

// repaired is the member whose backend [startRepairedFleet] takes down.
const repaired = 2

// startRepairedFleet returns a fleet without clients, in which one backend has been down until its member was avoided.
func startRepairedFleet(t *testing.T, program string) *appFleet {
	t.Helper()
	f := startAppFleet(t, fleetOptions{programs: threeOf(program)})
	users := f.newUsers(250)
	f.backends[repaired].goDown()
	f.provokeVerdict(repaired, func(n int) {
		u := *users[n%len(users)] // a copy, which has no cookie
		// Few clients go elsewhere, so that they cannot stand in for a trial.
		_, _ = u.visit([]int{repaired, repaired, 0}[n%3])
	})
	f.backends[repaired].comeUp()
	return f
}

// repairWithFewClients sends a repaired member a new client now and then. It has to serve one within 50 s.
func repairWithFewClients(t *testing.T, program string) error {
	t.Helper()
	const clients, interval = 5, 10 * time.Second
	f := startRepairedFleet(t, program)
	isServedThere := func(u *fleetUser) bool {
		time.Sleep(interval)
		return u.mustVisit(repaired) == repaired
	}
	if !slices.ContainsFunc(f.newUsers(clients), isServedThere) {
		return fmt.Errorf("the member serves none of its next %d clients, and is %v", clients, f.states(repaired))
	}
	if !harness.Holds(harness.Patience/2, f.isAllActive) {
		return fmt.Errorf("the member has served a client, and stays %v", f.states(repaired))
	}
	return nil
}

// repairAndEnable ends a verdict by a command. It waits for less time than a verdict lasts by itself.
func repairAndEnable(t *testing.T, program string) error {
	t.Helper()
	f := startRepairedFleet(t, program)
	output, _ := f.Members[0].Operates("balancer", "enable", f.uri, "ws://"+f.Members[repaired].Addr()+"/member/")
	if !harness.Holds(harness.Patience/3, f.isAllActive) {
		return fmt.Errorf("'kzfast balancer enable' prints %q, and the member stays %v", output, f.states(repaired))
	}
	if member := f.newUsers(1)[0].mustVisit(repaired); member != repaired {
		return fmt.Errorf("the member's next client is served by %s", f.Members[member].Name)
	}
	return nil
}

// connectThroughVPN has a member that only the users of a VPN reach, and they reach no other. All users follow redirects.
func connectThroughVPN(t *testing.T, program string) error {
	t.Helper()
	const private, insiders = 2, 8
	const maxAttempts, retryInterval = 50, 500 * time.Millisecond
	public := []int{0, 1}
	f := startAppFleet(t, fleetOptions{programs: threeOf(program)})
	outsiders := f.newUsers(250)
	sendOutsider := func(n int) {
		u := *outsiders[n%len(outsiders)] // a copy, which has no cookie
		u.reaches = public
		if _, err := u.visit(public[n%len(public)]); err != nil && !errors.Is(err, errNoRoute) {
			t.Fatal(err)
		}
	}
	f.provokeVerdict(private, sendOutsider)

	var admitted atomic.Int32
	var attempts sync.WaitGroup
	began := time.Now()
	for _, u := range f.newUsers(insiders) {
		u.reaches = []int{private}
		attempts.Go(func() {
			for range maxAttempts {
				if _, err := u.visit(private); err == nil {
					admitted.Add(1)
					return
				}
				time.Sleep(retryInterval)
			}
		})
	}
	for n := 0; n < maxAttempts*len(public) && admitted.Load() < insiders; n++ {
		sendOutsider(n)
		time.Sleep(retryInterval / time.Duration(len(public)))
	}
	attempts.Wait()
	if admitted.Load() < insiders {
		return fmt.Errorf("%d of %d users of the VPN get in", admitted.Load(), insiders)
	}
	t.Logf("all users of the VPN are in after %s", harness.Seconds(time.Since(began)))
	return nil
}

// upgradeAtSite has browsers that load a page, and open a WebSocket at the site's public address. They follow no redirect of that.
func upgradeAtSite(t *testing.T, program string) error {
	t.Helper()
	const browsers, interval = 90, 150 * time.Millisecond
	f := startAppFleet(t, fleetOptions{programs: threeOf(program), isSite: true})
	for i, u := range f.newUsers(browsers) {
		f.newShopper().openCart()
		_, err := u.visit(0)
		if refusal, _ := errors.AsType[*harness.Refusal](err); refusal == nil || refusal.Status != http.StatusFound {
			t.Fatalf("an upgrade gives %v, want a redirect", err)
		}
		if isTimeToCheck := i%10 == 9; isTimeToCheck {
			alarms := f.Members[0].Alarms(t)
			if at := slices.IndexFunc(alarms, func(a harness.Alarm) bool { return a.Name == "member_unreached" }); at >= 0 {
				return fmt.Errorf("a false alarm: %+v", alarms[at])
			}
		}
		time.Sleep(interval)
	}
	return nil
}
