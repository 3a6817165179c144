package admin

import (
	"net/http"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// An endpoint is one method and path of the API. Its answer becomes JSON, or CSV; one
// that is an [http.Handler] writes itself.
type endpoint struct {
	pattern string // of [http.ServeMux], below the listener's own path
	needs   api.Role
	answer  func(*http.Request) (any, error)
}

// endpoints are all that operators and their programs can ask for.
func (s *Server) endpoints() []endpoint {
	const nobody, viewer, admin = api.Role(""), api.Viewer, api.Administrator
	steer, talk, log, set, balance := steering{s.others}, sessions{s.others}, &logs{others: s.others}, settings{s.others}, balancers{s.others}
	actions := withPreviews([]endpoint{
		{"DELETE /api/v1/sessions/{member}/{id}", admin, talk.closeOne},
		{"POST /api/v1/sessions/close", admin, talk.closeMany},
		{"POST /api/v1/users/{name}/close", admin, talk.closeUser},
		{"POST /api/v1/members/{id}/drain", admin, steer.drain},
		{"POST /api/v1/members/{id}/undrain", admin, steer.undrain},
		{"POST /api/v1/members/{id}/shutdown", admin, steer.shutdown},
		{"POST /api/v1/members/{id}/forget", admin, steer.forget},
		{"POST /api/v1/services/{name}/start", admin, steer.startService},
		{"POST /api/v1/services/{name}/stop", admin, steer.stopService},
		{"POST /api/v1/services/{name}/restart", admin, steer.restartService},
		{"POST /api/v1/balancer/targets/enable", admin, steer.enableTarget},
		{"POST /api/v1/balancer/targets/disable", admin, steer.disableTarget},
		{"POST /api/v1/backends/drain", admin, steer.drainBackend},
		{"POST /api/v1/backends/undrain", admin, steer.undrainBackend},
	})
	return append(actions, []endpoint{
		{"GET /api/v1/me", viewer, func(r *http.Request) (any, error) { return access.Operator(r.Context()), nil }},
		{"POST /api/v1/login", nobody, func(r *http.Request) (any, error) { return s.Login(r) }},
		{"POST /api/v1/logout", nobody, func(r *http.Request) (any, error) { return s.Logout(r) }},
		{"POST /api/v1/token", admin, func(r *http.Request) (any, error) { return s.Invite(r) }},

		{"GET /api/v1/cluster", viewer, s.cluster},
		{"GET /api/v1/services", viewer, list(s.others, s.services)},
		{"GET /api/v1/balancer", viewer, balance.targets},
		{"GET /api/v1/balancer/explain", viewer, balance.explain},
		{"GET /api/v1/tunnels", viewer, list(s.others, s.tunnels)},
		{"GET /api/v1/sessions", viewer, talk.page},
		{"GET /api/v1/sessions/closed", viewer, s.closedSessions},
		{"GET /api/v1/config", viewer, list(s.others, set.configuration)},
		{"GET /api/v1/config/defaults", viewer, list(s.others, set.defaults)},
		{"GET /api/v1/config/diff", viewer, set.differences},
		{"GET /api/v1/certificates", viewer, list(s.others, set.certificates)},
		{"GET /api/v1/events", viewer, s.events},
		{"GET /api/v1/refusals", viewer, s.refusals},
		{"GET /api/v1/alarms", viewer, s.alarmList},
		{"GET /api/v1/timeseries", viewer, list(s.others, s.timeseries)},
		{"GET /api/v1/jmx", viewer, list(s.others, s.beans)},
		{"GET /api/v1/stream", viewer, s.stream},
		{"GET /api/v1/doctor", viewer, s.doctor},
		{"GET /api/v1/pulse", viewer, s.pulse},
		{"GET /api/v1/log", viewer, log.lines},
		{"GET /api/v1/levels", viewer, log.levels},
		{"GET /api/v1/stacks", admin, log.stacks},
		{"GET /api/v1/profiles/{kind}", admin, s.profile},
		{"GET /api/v1/members/{id}/reload", viewer, steer.reloaded},
		{"POST /api/v1/explain", admin, s.explain}, // it shows which files exist, also behind a login

		{"POST /api/v1/members/{id}/reload", admin, steer.reload}, // its dry run is its preview
		{"PUT /api/v1/levels", admin, log.setLevel},

		// Those of this member alone, for scripts and orchestrators that know nothing of the API.
		{"GET /health", viewer, func(*http.Request) (any, error) { return http.HandlerFunc(s.health), nil }},
		{"GET /ready", viewer, s.condition},
		{"GET /metrics", viewer, func(*http.Request) (any, error) { return s.scrape, nil }},
		{"GET /version", viewer, s.version},
		{"GET /config", viewer, func(*http.Request) (any, error) { return s.o.Settings.Configuration(), nil }},
		{"POST /drain", admin, steer.drainSelf},
		{"DELETE /drain", admin, steer.undrainSelf},
		{"POST /quit", admin, steer.quit},
		{"GET /loglevel", viewer, log.levels},
		{"PUT /loglevel", admin, log.setLevel},
		{"GET /debug/pprof/", admin, s.pprof},
	}...)
}
