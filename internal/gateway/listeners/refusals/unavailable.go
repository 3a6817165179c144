package refusals

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/front"
)

// unavailable holds the metric label and description of each refusal reason that gets a 503 response.
var unavailable = [front.NumReasons]struct{ cause, text string }{
	front.Withdrawn:   {"withdrawn", "the service was stopped, or withdrawn while its backends were down"},
	front.LoginPutOff: {"login", "the login could not be checked; see 'kzfast refusals'"},
	front.Draining:    {"draining", "the member was draining or shutting down"},
	front.NoRoom:      {"full", "the member was at its connection or memory limit"},
	front.NoTarget:    {"no_target", "the balancer had no member available; see 'kzfast balancer'"},
}

// ShowFailures adds the counts of 503 refusals to s.
func (r *OfAccept) ShowFailures(s *api.Service) {
	for why, u := range unavailable {
		if u.cause != "" {
			s.AddFailure(http.StatusServiceUnavailable, u.cause, u.text, r.counts.read().unavailable[why].Load())
		}
	}
}
