package acme

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func (f *fleet) setProblem(problem string) {
	f.ca.with(func() { f.ca.problem = func(string) string { return problem } })
}

// wantRecovery repairs DNS at the worst moment, just after a validation has begun, and checks both promises.
func (f *fleet) wantRecovery(leastFailures int) {
	f.t.Helper()
	repaired := make(chan struct{})
	f.ca.with(func() {
		f.ca.validating = func() {
			f.ca.problem, f.ca.validating = func(string) string { return "" }, nil
			close(repaired)
		}
	})
	select {
	case <-repaired:
	case <-time.After(15 * time.Minute):
		f.t.Fatal("no validation in 15 minutes")
	}
	f.wantCertificate(15*time.Minute, 1)
	f.ca.with(func() {
		failures := f.ca.failures
		for i := 5; i < len(failures); i++ {
			if span := failures[i].Sub(failures[i-5]); span <= time.Hour {
				f.t.Errorf("6 failed validations in %v", span)
			}
		}
		if len(failures) < leastFailures {
			f.t.Errorf("%d failed validations, want at least %d", len(failures), leastFailures)
		}
	})
}

func TestWrongDNSCostsFiveValidationsAnHour(t *testing.T) {
	for _, size := range []int{1, 3, 12} {
		t.Run(fmt.Sprint(size, " members"), func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				f.setProblem(acme.ProblemTypeConnection)
				f.startAll(size)
				time.Sleep(70 * time.Minute)
				for name, m := range f.running() {
					if got := m.Failure(sampleHost); got != "the name leads elsewhere" {
						f.t.Errorf("member %s reports %q", name, got)
					}
				}
				f.wantRecovery(7)
			})
		})
	}
}

// The waits of the first hour differ from each other, and with the cause.
func TestRepairAfterAnyFailureIsNoticedIn15Minutes(t *testing.T) {
	for _, problem := range []string{acme.ProblemTypeConnection, acme.ProblemTypeDNS} {
		for failures := 1; failures <= 7; failures++ {
			t.Run(fmt.Sprint(strings.TrimPrefix(problem, acme.ProblemTypeNamespace), " ", failures), func(t *testing.T) {
				runFleet(t, func(f *fleet) {
					f.setProblem(problem)
					f.duringValidations(failures-1, func(*fleet) {})
					f.wantRecovery(failures)
				})
			})
		}
	}
}

func TestBackoffOutlastsMembers(t *testing.T) {
	restart := func(f *fleet, name string) { f.start(name, f.stop(name).o.Folder, nil) }
	for name, test := range map[string]struct {
		size  int
		event func(f *fleet, member string)
	}{
		"restart of the only member": {1, restart},
		"restart of all at once": {3, func(f *fleet, _ string) {
			for i, m := range []*Manager{f.stop("0"), f.stop("1"), f.stop("2")} {
				if i > 0 { // the others have stored the schedule too
					f.start(strconv.Itoa(i), m.o.Folder, nil)
				} else {
					f.start("0", f.t.TempDir(), nil)
				}
			}
		}},
		"reload": {3, func(f *fleet, name string) {
			old := f.stop(name)
			f.start(name, old.o.Folder, old)
		}},
		"replacement": {3, func(f *fleet, name string) {
			f.stop(name)
			f.start(name, f.t.TempDir(), nil)
		}},
		"join": {1, func(f *fleet, _ string) {
			if n := len(f.running()); n < 6 {
				f.start(strconv.Itoa(n), f.t.TempDir(), nil)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				f.setProblem(acme.ProblemTypeUnauthorized)
				f.startAll(test.size)
				for i := range 14 {
					time.Sleep(5 * time.Minute)
					test.event(f, strconv.Itoa(i%test.size))
				}
				f.wantRecovery(7)
			})
		})
	}
}

func TestValidationCountsIfItsMemberDies(t *testing.T) {
	runFleet(t, func(f *fleet) {
		validating := make(chan struct{}, 1)
		f.setProblem(acme.ProblemTypeConnection)
		f.ca.validating = func() { validating <- struct{}{} }
		f.startAll(3)
		for range 7 {
			<-validating
			synctest.Wait()
			for name, m := range f.running() {
				if strings.Contains(string(m.State()), `"open"`) {
					f.stop(name)
					f.start(name, f.t.TempDir(), nil)
				}
			}
		}
		f.wantRecovery(8)
	})
}

func TestSharedFolderSharesTheBackoffWithoutAKey(t *testing.T) {
	runFleet(t, func(f *fleet) {
		folder := f.t.TempDir()
		f.configure = func(o *Options) { o.Folder, o.Ask = folder, nil }
		f.setProblem(acme.ProblemTypeDNS)
		f.startAll(3)
		time.Sleep(70 * time.Minute)
		f.wantRecovery(7)
	})
}

func TestOtherChallengeTypeIsTried(t *testing.T) {
	t.Run("port 443 is not forwarded", func(t *testing.T) {
		runFleet(t, func(f *fleet) {
			f.ca.problem = func(kind string) string {
				return map[string]string{acme.ChallengeTypeTLSALPN01: acme.ProblemTypeConnection}[kind]
			}
			f.startAll(3)
			f.wantCertificate(30*time.Second, 1)
			f.ca.with(func() { f.ca.revoked = 1 })
			f.wantCertificate(lookEvery+time.Minute, 2)
			f.ca.with(func() {
				if len(f.ca.failures) != 1 {
					f.t.Errorf("%d failed validations, want 1: a renewal starts with the type that has worked", len(f.ca.failures))
				}
			})
		})
	})
	t.Run("the CA offers only HTTP-01", func(t *testing.T) {
		runFleet(t, func(f *fleet) {
			f.ca.offers = []string{acme.ChallengeTypeHTTP01}
			f.startAll(1)
			f.wantCertificate(30*time.Second, 1)
		})
	})
}

func TestRetryAfterHoldsTheCluster(t *testing.T) {
	for name, test := range map[string]struct {
		status int
		header string
		want   time.Duration
	}{
		"seconds":     {http.StatusTooManyRequests, "3600", time.Hour},
		"date":        {http.StatusTooManyRequests, "Sat, 01 Jan 2000 02:00:00 GMT", 2 * time.Hour}, // a bubble starts at midnight
		"maintenance": {http.StatusServiceUnavailable, "1800", 30 * time.Minute},
		"no header":   {http.StatusTooManyRequests, "", revalidation},
		"absurd":      {http.StatusTooManyRequests, "4000000000", maxRetryAfter},
	} {
		t.Run(name, func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				f.ca.refusal, f.ca.retryAfter = test.status, test.header
				f.startAll(3)
				time.Sleep(30 * time.Second)
				f.ca.with(func() { f.ca.refusal = 0 })
				f.stop("0")
				f.start("0", f.t.TempDir(), nil)
				time.Sleep(test.want - 31*time.Second)
				if f.issued() > 0 {
					f.t.Error("an order before the time that the CA has named")
				}
				f.wantCertificate(time.Minute, 1)
			})
		})
	}
}

func TestRetriesFollowTheRemainingLifetime(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{
		30 * 24 * time.Hour: time.Hour, 2 * time.Hour: 12 * time.Minute, 5 * time.Minute: time.Minute, time.Minute: 15 * time.Second, time.Second: time.Second, -time.Hour: lookEvery,
	} {
		if got := (schedule{}).retry(20, left); got != want {
			t.Errorf("%v left: a wait of %v, want %v", left, got, want)
		}
	}
}

func TestRenewalOnTheDayOfIssueIsShared(t *testing.T) {
	runFleet(t, func(f *fleet) {
		f.ca.midnight = true
		f.startAll(3)
		f.wantCertificate(time.Minute, 1)
		for serial := 1; serial <= 2; serial++ {
			f.ca.with(func() { f.ca.revoked = serial })
			f.wantCertificate(3*lookEvery, serial+1)
		}
	})
}

// A member that breaks no ties would discard a certificate with the same start, so it is sent none.
func TestTiesAreSentOnlyToMembersThatBreakThem(t *testing.T) {
	m := sampleManager(nil)
	version := m.replica.get(sampleHost).version()
	for field, want := range map[string]int{"": 0, `"obtained": {"gw.test": 0},`: 1} {
		var a response
		q := fmt.Appendf(nil, `{%s "directory": %q, "versions": {"gw.test": %d}}`, field, UnreachableCA, version)
		if testkit.Must(0, json.Unmarshal(m.Respond(q), &a)); len(a.Bundles) != want {
			t.Errorf("%s: %d certificates, want %d", q, len(a.Bundles), want)
		}
	}
}

func TestMemberThatIsCutOffIsNotReady(t *testing.T) {
	for _, outage := range []time.Duration{12 * time.Second, time.Hour} {
		t.Run(outage.String(), func(t *testing.T) {
			runFleet(t, func(f *fleet) {
				began := time.Now()
				f.configure = func(o *Options) { o.IsCutOff = func() bool { return time.Since(began) <= outage } }
				m := f.start("0", f.t.TempDir(), nil)
				for synctest.Wait(); m.IsFetching(); synctest.Wait() {
					time.Sleep(time.Second)
				}
				if got, want := time.Since(began), min(outage+discovery, patience); got != want {
					f.t.Errorf("ready after %v, want %v", got, want)
				}
				f.wantCertificate(30*time.Second, 1)
			})
		})
	}
}
