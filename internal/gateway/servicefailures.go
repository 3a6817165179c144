package gateway

import (
	"slices"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// explainFailures splits the failures of s, which the loops have counted by status, by their causes. What the gateway has
// not caused has come from behind it. The causes are counted first and read last, so a race blames no backend.
func (l *services) explainFailures(s *api.Service, run *service) {
	totals := s.Failures
	s.Failures = nil
	run.failures.Each(func(status int, cause, reason string, count uint64) {
		s.AddFailure(status, cause, "no response from the backend: "+reason, count)
	})
	for _, r := range run.routes {
		l.refusals.ByRoute[r].ShowFailures(s)
	}
	cause, text := "passed_on", "passed on from a backend, a login server or another member"
	if run.conf.FixedResponse != nil {
		cause, text = "configured", "the service has this status-code"
	} else if l.management.upgraded {
		text += ", or sent before the last upgrade"
	}
	for _, rest := range totals {
		for _, f := range s.Failures {
			if f.Status == rest.Status {
				rest.Count -= min(f.Count, rest.Count)
			}
		}
		s.AddFailure(rest.Status, cause, text, rest.Count)
	}
	slices.SortStableFunc(s.Failures, func(a, b api.Failure) int { return a.Status - b.Status })
}
