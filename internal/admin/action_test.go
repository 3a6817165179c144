package admin

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestPreviewsChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3, func(g *rig) {
			for _, f := range g.members {
				f.have(2)
				f.balancers = []api.BalancerURI{{URI: "ws://b/", Targets: []api.Target{{URI: "ws://2/", Member: "tcp://10.0.0.2:5942", State: "active"}}}}
				f.services = []api.Service{
					{Name: "echo", State: "up", ServesConsole: f == g.members[1], BackEnds: []api.Target{{URI: "ws://b:80/"}}},
					{Name: "idle", State: "stopped"},
				}
			}
			g.members[1].self.State, g.members[2].self.State = api.Draining, api.Failed
		})
		const target = ` {"balancer":"ws://b/","target":"ws://2/"}`
		for request, want := range map[string]string{
			`POST preview/members/member-1/drain {"deadline":"5m"}`: "closed after 5m0s",
			"POST preview/members/member-2/undrain":                 "gets new clients again",
			"POST preview/members/member-1/shutdown":                "you are connected to this member",
			"POST preview/members/member-3/forget":                  "will be forgotten",
			"POST preview/services/echo/stop?member=all":            "on member-2, this service serves the Command Center",
			"POST preview/services/echo/restart":                    "will be restarted",
			"POST preview/services/idle/start?member=member-2":      "will be started",
			"POST preview/balancer/targets/disable" + target:        "no other target",
			"POST preview/balancer/targets/enable" + target:         "gets clients from",
			`POST preview/backends/drain {"backEnd":"b:80"}`:        "this concerns member-1 and member-2",
			`POST preview/backends/undrain {"backEnd":"b:80"}`:      "gets clients again",
			"POST preview/sessions/close":                           "closes every session",
			"POST preview/users/user-0/close":                       "2 sessions would be closed",
			"DELETE preview/sessions/member-2/1":                    "1 session would be closed",
		} {
			var d api.Done
			code := g.ask(request, &d)
			if said := strings.Join(slices.Concat([]string{d.Text}, d.Details, d.Warnings), ". "); code != http.StatusOK || !strings.Contains(said, want) {
				t.Errorf("%s: status %d, %q; want %q", request, code, said, want)
			}
		}
		for _, f := range g.members {
			if len(f.steered) > 0 || f.shared.Load() > 0 || len(f.sessions) != 2 {
				t.Errorf("%s has done %v, shared %d drains, and kept %d of 2 sessions", f.self.Name, f.steered, f.shared.Load(), len(f.sessions))
			}
		}
	})
}

// The console asks any member to drain the loopback backend of another member's host.
func TestLoopbackBackendOfAnotherHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3, func(g *rig) {
			for _, f := range g.members {
				f.services = []api.Service{{Name: "chat", BackEnds: []api.Target{{URI: "ws://localhost:90/"}}}}
			}
		})
		if code := g.ask(`POST backends/drain?host=member-2 {"backEnd":"localhost:90"}`, new(api.Done)); code != http.StatusOK {
			t.Errorf("status %d", code)
		}
		for i, f := range g.members {
			if got := f.did("drain localhost:900s false"); got != (i == 1) {
				t.Errorf("%s has drained it: %v", f.self.Name, got)
			}
		}
	})
}

func TestActionsRefuseWhatTheyWouldIgnore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 1, func(g *rig) { g.members[0].have(2) })
		for _, request := range []string{
			`POST sessions/close?dryRun=true {"max":5}`,
			`POST sessions/close?member=self;dryRun=true {"max":5}`,
			`POST sessions/close {"filter":["service~"]}`,
			`POST sessions/close {"filter":["user!="]}`,
			`POST members/self/reload?dryRun=true {}`,
			`POST preview/members/self/drain?deadline=1s {}`,
		} {
			if code := g.request(request, nil).Code; code != http.StatusBadRequest {
				t.Errorf("%s: status %d, want 400", request, code)
			}
		}
	})
}
