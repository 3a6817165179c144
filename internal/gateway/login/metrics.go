package login

import (
	"cmp"
	"time"

	"github.com/kzfast/kzfast/internal/admin/metrics"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/internal/util/striped"
)

// loginResults are the values of the label result.
var loginResults = [...]string{"ok", "denied", "error", "expired"}

// A roleKey names a role that a service requires.
type roleKey struct{ service, role string }

// A failuresKey finds the failed logins of a realm in the registry. Other limits count anew.
type failuresKey struct {
	realm            string
	ofUser, ofClient int
}

// loginCounts are the logins of a realm. Any goroutine adds to them.
type loginCounts struct {
	results [len(loginResults)]striped.Counter[uint64]
	took    latency.Histogram
}

// count adds a login. That of a user who lacks a role is good: see [guard].lacking.
func (c *loginCounts) count(r *auth.Result, took time.Duration) {
	i := 1
	switch {
	case r.Status == auth.OK, r.Lacks != "":
		i = 0
	case r.Status == auth.Unavailable:
		i = 2
	case r.Expired:
		i = 3
	}
	c.results[i].Add(1)
	c.took.Add(took)
}

// Measure is a [metrics.Source].
func (l *Logins) Measure(e metrics.Emitter) {
	for c, r := range l.realms {
		scheme := cmp.Or(c.Scheme, "certificate")
		for i, result := range loginResults {
			e.Value(metrics.AuthAttempts, float64(r.results[i].Load()), c.Name, scheme, result)
		}
		counts, sum := r.took.Read()
		e.Histogram(metrics.AuthDuration, counts, sum, c.Name)
		if r.asking != nil {
			waiting, delay := r.asking.Waiting()
			e.Value(metrics.AuthQueueLength, float64(waiting), c.Name)
			e.Value(metrics.AuthQueueDelay, delay.Seconds(), c.Name)
		}
	}
	for key, n := range l.denied {
		e.Value(metrics.AuthorizationDenied, float64(n.Load()), key.service, key.role)
	}
}

// Snapshot returns the logins that have failed lately, by realm.
func (l *Logins) Snapshot() map[string][]auth.KeptFailures {
	all := make(map[string][]auth.KeptFailures)
	for c, r := range l.realms {
		all[c.Name] = r.Failures.Keep()
	}
	return all
}

// Restore adds those of a snapshot.
func (l *Logins) Restore(all map[string][]auth.KeptFailures) {
	for c, r := range l.realms {
		r.Failures.Resume(all[c.Name])
	}
}
