package admin

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// actionParameters has the query parameters of each action that takes any.
var actionParameters = map[string][]string{
	"DELETE /api/v1/sessions/{member}/{id}": {"filter"},
	"POST /api/v1/sessions/close":           {"member", "minAge"},
	"POST /api/v1/users/{name}/close":       {"member"},
	"POST /api/v1/members/{id}/forget":      {"member"},
	"POST /api/v1/services/{name}/start":    {"member"},
	"POST /api/v1/services/{name}/stop":     {"member"},
	"POST /api/v1/services/{name}/restart":  {"member"},
	"POST /api/v1/balancer/targets/enable":  {"member"},
	"POST /api/v1/balancer/targets/disable": {"member"},
	"POST /api/v1/backends/drain":           {"member", "host"},
	"POST /api/v1/backends/undrain":         {"member", "host"},
	"PUT /api/v1/levels":                    {"member"},
	"PUT /loglevel":                         {"member"},
	"POST /drain":                           {"deadline", "force"},
}

// checkParameters returns an error if r asks for an action with a query parameter that the action does not know. An
// action that ignored dryRun or filter would do more than it was asked to.
func checkParameters(e endpoint, r *http.Request) error {
	if e.needs != api.Administrator || strings.HasPrefix(e.pattern, "GET ") {
		return nil
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return &api.Problem{Status: http.StatusBadRequest, Title: "the query is malformed", Detail: err.Error()}
	}
	known := actionParameters[strings.Replace(e.pattern, previewPath, "/api/v1/", 1)]
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if slices.Contains(known, name) {
			continue
		}
		takes := "no query parameter"
		if len(known) > 0 {
			takes = "only " + api.Enumerate(known) + " in its query"
		}
		return &api.Problem{
			Status: http.StatusBadRequest, Title: fmt.Sprintf("unknown query parameter %.100q", name),
			Detail: "this action takes " + takes + "; any other options belong in its JSON body",
		}
	}
	return nil
}
