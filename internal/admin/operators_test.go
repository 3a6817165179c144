package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/access"
	"github.com/kzfast/kzfast/internal/admin/api"
)

type condition struct{ err error }

func (w condition) Alive(context.Context) error { return w.err }
func (w condition) Serving() error              { return nil }
func (w condition) HasBackends() error          { return nil }
func (w condition) Ready(netip.Addr) error      { return w.err }

func wants(t testing.TB, what string, rec *httptest.ResponseRecorder, status int) {
	t.Helper()
	if rec.Code != status {
		t.Errorf("%s: status %d %s, want %d", what, rec.Code, strings.TrimSpace(rec.Body.String()), status)
	}
}

// single is a gateway without a cluster.
func single(t testing.TB, edit func(*Options)) *fake {
	f := &fake{rig: &rig{t: t}, steered: make(map[string]bool), self: api.Member{ID: "tcp://10.0.0.1:5942", State: api.Up, Version: "1.0"}}
	f.rig.members = []*fake{f}
	o := Options{Members: f, Services: f, Balancer: f, Sessions: f, Settings: f, Steering: f, Doctor: f, Troubles: f, Journal: &f.journal, Condition: condition{}}
	edit(&o)
	f.server = New(o)
	return f
}

// as has an operator with that role ask f: "METHOD path".
func (f *fake) as(role api.Role, request string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, path, nil)
	rec := httptest.NewRecorder()
	f.server.api.ServeHTTP(rec, r.WithContext(access.As(r.Context(), api.Operator{Name: "ann", Role: role, From: "192.0.2.7:4711"})))
	return rec
}

func TestViewerChangesNothing(t *testing.T) {
	f := single(t, func(*Options) {})
	wants(t, "look", f.as(api.Viewer, "GET /api/v1/cluster"), http.StatusOK)
	for _, e := range f.server.endpoints() {
		method, path, _ := strings.Cut(e.pattern, " ")
		if method == http.MethodGet && !strings.Contains(path, "pprof") || e.needs == "" {
			continue
		}
		wants(t, e.pattern, f.as(api.Viewer, method+" "+strings.NewReplacer("{", "", "}", "").Replace(path)), http.StatusForbidden)
	}
	if len(f.steered) > 0 {
		t.Errorf("a viewer did %v", f.steered)
	}
}

func TestChangesAreInTheJournal(t *testing.T) {
	f := single(t, func(*Options) {})
	wants(t, "drain", f.as(api.Administrator, "POST /drain"), http.StatusOK)
	if log := f.journal.Events(0); !f.did("drain 0s false") || len(log) != 1 || log[0].Kind != "mgmt.action" || log[0].Text != "ann (192.0.2.7:4711): drain" {
		t.Errorf("%v, and the journal has %+v", f.steered, log)
	}
}

func TestProbes(t *testing.T) {
	f := single(t, func(*Options) {})
	bad := single(t, func(o *Options) { o.Condition = condition{errors.New("the member is draining")} })
	probe := func(f *fake, path string) *httptest.ResponseRecorder {
		rec := httptest.NewRecorder()
		f.server.probes(false).ServeHTTP(rec, httptest.NewRequest("GET", path, nil))
		return rec
	}
	wants(t, "health", probe(f, "/health"), http.StatusOK)
	wants(t, "ready", probe(f, "/ready?require=cluster:1"), http.StatusOK)
	wants(t, "one member too few", probe(f, "/ready?require=cluster:2"), http.StatusServiceUnavailable)
	wants(t, "nonsense", probe(f, "/ready?require=x"), http.StatusServiceUnavailable)
	wants(t, "metrics that are off", probe(f, "/metrics"), http.StatusNotFound)
	wants(t, "the API", probe(f, "/api/v1/cluster"), http.StatusNotFound)
	rec := probe(bad, "/ready")
	if wants(t, "not ready", rec, http.StatusServiceUnavailable); !strings.Contains(rec.Body.String(), "is draining") {
		t.Errorf("without a reason: %s", rec.Body)
	}
	if strings.Contains(probe(f, "/ready?verbose").Body.String(), f.self.ID) {
		t.Error("strangers learn of the members")
	}
	var r Readiness
	if err := json.Unmarshal(f.as(api.Viewer, "GET /ready?verbose").Body.Bytes(), &r); err != nil || !r.Ready || r.Member.ID != f.self.ID {
		t.Errorf("verbose: %+v, %v", r, err)
	}
	wants(t, "metrics", f.as(api.Viewer, "GET /metrics"), http.StatusOK)
}

func TestProfilesAreOff(t *testing.T) {
	off, on := single(t, func(*Options) {}), single(t, func(o *Options) { o.Profiles = true })
	wants(t, "off", off.as(api.Administrator, "GET /debug/pprof/heap"), http.StatusNotFound)
	wants(t, "on", on.as(api.Administrator, "GET /debug/pprof/heap"), http.StatusOK)
	wants(t, "too long", on.as(api.Administrator, "GET /debug/pprof/profile?seconds=61"), http.StatusBadRequest)
	wants(t, "command line", on.as(api.Administrator, "GET /debug/pprof/cmdline"), http.StatusNotFound)
}
