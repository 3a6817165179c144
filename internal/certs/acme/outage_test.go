package acme

import (
	"testing"
	"time"
)

// outageAt returns a fakeCA.isDown for an outage of 3 s, which begins with the first request for a resource.
func outageAt(first string) func(string) bool {
	var end time.Time
	return func(resource string) bool {
		if resource == first && end.IsZero() {
			end = time.Now().Add(3 * time.Second)
		}
		return time.Now().Before(end)
	}
}

func TestShortOutageBeforeExpiry(t *testing.T) {
	for _, resource := range []string{"account", "new", "challenge", "finalize"} {
		for _, retryAfter := range []string{"2", ""} {
			t.Run(resource+"/"+retryAfter, func(t *testing.T) {
				runFleet(t, func(f *fleet) {
					f.ca.age = 90*24*time.Hour - 45*time.Second // so it is renewed 30 s before its end
					f.startAll(2)
					f.wantCertificate(15*time.Second, 1)
					f.ca.with(func() { f.ca.age, f.ca.retryAfter, f.ca.isDown = 0, retryAfter, outageAt(resource) })
					f.wantCertificate(35*time.Second, 2)
				})
			})
		}
	}
}

func TestFailedFinalizeIsNoFailedValidation(t *testing.T) {
	runFleet(t, func(f *fleet) {
		f.ca.isDown = outageAt("finalize")
		m := f.start("0", f.t.TempDir(), nil)
		time.Sleep(30 * time.Second)
		if s := m.replica.schedule(sampleHost); m.Failure(sampleHost) == "" || s.Failures > 0 || s.Recent != (schedule{}).Recent {
			f.t.Errorf("after the failure %q, the schedule is %+v", m.Failure(sampleHost), s)
		}
		f.wantCertificate(time.Minute, 1)
	})
}
