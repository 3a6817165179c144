package acme

import (
	"cmp"
	"crypto/x509"
	"maps"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Let's Encrypt allows five failed validations of a name in an hour.
const (
	maxFailures   = 5
	failureWindow = time.Hour + time.Second
	// revalidation is the wait between validations that have been failing for more than an hour.
	revalidation = failureWindow / maxFailures
)

// The waits after the first failed validation in an hour. They are short, but not too short: the CA's hourly limit
// spreads the next four waits over the rest of the hour, and each of those, with its order, must fit into 15 minutes.
const (
	firstRevalidation = 2 * time.Minute
	// otherChallengeWait applies if another type of challenge may work, as behind a load balancer that forwards only
	// port 80.
	otherChallengeWait = 20 * time.Second
)

// interruptionWait follows a validation that this member has interrupted.
const interruptionWait = 5 * time.Second

// validationTime is how long the CA is assumed to continue a validation that this member has abandoned.
const validationTime = 30 * time.Second

const (
	// weekOfFailures is the number of consecutive failed validations after which the gateway tries only once a day.
	// Let's Encrypt pauses an account after 1,152 consecutive failures and forgives one a day, so daily attempts never
	// reach that limit.
	weekOfFailures = int(7 * 24 * time.Hour / revalidation)
	// maxRetryAfter caps a CA's Retry-After.
	maxRetryAfter = 7 * 24 * time.Hour
	// scheduleLifetime is how long an unchanged schedule is kept. It outlasts the usual certificate.
	scheduleLifetime = 100 * 24 * time.Hour
)

// A schedule says when and how the cluster may next ask the CA for a host's certificate. The member that has won the
// election changes it, and all members keep the latest. Other releases read it from responses and files, so fields may
// only be added.
type schedule struct {
	Changed   time.Time `json:"changed"`
	Next      time.Time `json:"next,omitzero"`       // no order starts earlier
	Failed    time.Time `json:"failed,omitzero"`     // the end of the latest failed validation
	Failures  int       `json:"failures,omitempty"`  // consecutive failed validations
	Challenge string    `json:"challenge,omitempty"` // the type to try first
	Reason    string    `json:"reason,omitempty"`    // why the latest order has failed

	Recent [maxFailures]time.Time `json:"recent,omitzero"` // the ends of the latest failed or interrupted validations, oldest first
	// Stale counts consecutive certificates that were expired or due for renewal on arrival.
	Stale int `json:"stale,omitempty"`
}

// counting returns s with one more validation, ending at end, counted against the CA's hourly limit.
func (s schedule) counting(end time.Time) schedule {
	s.Recent = [maxFailures]time.Time(append(s.Recent[1:], end))
	return s
}

// earliest returns the first time at or after t when another validation fits within the CA's limit of five failures per
// hour.
func (s schedule) earliest(t time.Time) time.Time {
	if free := s.Recent[0].Add(failureWindow); free.After(t) {
		return free
	}
	return t
}

// afterInterruptedValidation returns s with a validation whose result is unknown. The CA may count it as failed, but it
// is no sign that the next one will fail.
func (s schedule) afterInterruptedValidation() schedule {
	s = s.counting(time.Now().Add(validationTime))
	s.Next = s.earliest(time.Now().Add(interruptionWait))
	return s
}

// afterFailedValidation returns s with one more failure, of a validation that began at the given time and ends now.
// firstWait applies if no other has failed in the hour before.
func (s schedule) afterFailedValidation(began time.Time, firstWait time.Duration) schedule {
	now := time.Now()
	s = s.counting(now)
	if began.Sub(s.Failed) > time.Hour {
		s.Next = s.earliest(now.Add(firstWait))
	} else {
		s.Next = now.Add(s.evenWait())
	}
	s.Failed = now
	s.Failures++
	return s
}

// evenWait returns the shortest constant interval between future validations that stays within the CA's hourly limit
// even if they all fail. The nth future validation must wait until the nth entry of s.Recent is an hour old.
func (s schedule) evenWait() (wait time.Duration) {
	for i, end := range s.Recent {
		wait = max(wait, time.Until(end.Add(failureWindow))/time.Duration(i+1))
	}
	return wait
}

// afterIssue returns the schedule that follows s when a certificate has arrived. leaf is nil if it is unreadable. If
// leaf is already in the last third of its lifetime, the schedule backs off: otherwise every check would replace it,
// until the CA's weekly limit is used up.
func (s schedule) afterIssue(leaf *x509.Certificate) schedule {
	next := schedule{Changed: s.Changed, Failed: s.Failed, Recent: s.Recent, Challenge: s.Challenge}
	if leaf == nil || time.Until(leaf.NotAfter) >= leaf.NotAfter.Sub(leaf.NotBefore)/3 {
		return next
	}
	wait := tasks.Backoff(time.Hour, 24*time.Hour, s.Stale)
	next.Stale, next.Reason = s.Stale+1, errClock.Error()
	if left := time.Until(leaf.NotAfter); left > 0 {
		wait, next.Reason = min(wait, left/3), "the new certificate was already due for renewal; "+checkClocks
	}
	next.Next = time.Now().Add(wait)
	return next
}

// isPlausible reports whether s is recent, and not the product of a wrong clock or a damaged file.
func (s schedule) isPlausible() bool {
	age := time.Since(s.Changed)
	return age > -clockSkew && age < scheduleLifetime && s.Next.Sub(s.Changed) <= maxRetryAfter+time.Minute &&
		!slices.ContainsFunc(s.Recent[:], func(end time.Time) bool { return end.Sub(s.Changed) > time.Hour })
}

// wait returns how long orders are still held back. It is not positive if they are not.
func (s schedule) wait() time.Duration { return time.Until(s.Next) }

// retry returns how long this member waits after a failed attempt. If the schedule imposes no wait, as when the CA was
// unreachable, the wait doubles with failed, the number of such earlier attempts, but stays short while the certificate
// is missing or about to expire. left is the certificate's remaining lifetime, and is not positive without a valid
// certificate.
func (s schedule) retry(failed int, left time.Duration) time.Duration {
	share := max(left/10, 0)
	switch {
	case s.wait() <= 0:
		return beforeExpiry(tasks.Backoff(time.Minute, min(max(cmp.Or(share, lookEvery), time.Minute), time.Hour), failed), left)
	case s.Failures >= weekOfFailures:
		return max(s.wait(), min(cmp.Or(share, 24*time.Hour), 24*time.Hour))
	}
	return s.wait()
}

// beforeExpiry shortens one of our own backoffs, so that several attempts fit into left, the remaining lifetime of the
// certificate. left is not positive without a valid certificate.
func beforeExpiry(wait, left time.Duration) time.Duration {
	if left <= 0 {
		return wait
	}
	return min(wait, max(left/4, time.Second))
}

func (r *replica) schedule(host string) schedule {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.schedules[host].isPlausible() { // as after the clock has been corrected
		delete(r.schedules, host)
	}
	return r.schedules[host]
}

// setSchedule replaces the schedule of host with this member's, even if its clock lags behind the previous writer's.
func (r *replica) setSchedule(host string, s schedule) {
	s.Changed = time.Now().Round(0) // the wall clock, as other members compare it
	if previous := r.schedule(host).Changed; !s.Changed.After(previous) {
		s.Changed = previous.Add(time.Millisecond)
	}
	r.mergeSchedules(map[string]schedule{host: s})
}

// mergeSchedules adopts the schedules that are later than ours.
func (r *replica) mergeSchedules(all map[string]schedule) {
	changed := false
	r.mu.Lock()
	for host, s := range all {
		if s.isPlausible() && s.Changed.After(r.schedules[host].Changed) {
			r.schedules[host], changed = s, true
			r.notify(host)
		}
	}
	r.mu.Unlock()
	if changed {
		r.announce()
	}
}

// schedulesOf returns the schedule of host, or of all hosts if host is empty. It forgets old ones. r.mu is held.
func (r *replica) schedulesOf(host string) map[string]schedule {
	maps.DeleteFunc(r.schedules, func(_ string, s schedule) bool { return !s.isPlausible() })
	if host == "" {
		return maps.Clone(r.schedules)
	}
	if s, ok := r.schedules[host]; ok {
		return map[string]schedule{host: s}
	}
	return nil
}
