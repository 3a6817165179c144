package admin

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Each change is done by the member that it concerns, and by no other.
func TestSteering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 3)
		for _, f := range g.members {
			f.set(func() {
				f.balancers = []api.BalancerURI{{URI: "ws://b/", Targets: []api.Target{{URI: "ws://3/", Member: "tcp://10.0.0.3:5942", State: "active"}}}}
			})
		}
		g.members[1].set(func() { g.members[1].self.State = api.Failed })
		for _, c := range []struct {
			request, does string
			by            [3]bool
		}{
			{`POST members/member-3/drain {"deadline":"5m","force":true}`, "drain 5m0s true", [3]bool{2: true}},
			{"POST members/tcp:%2F%2F10.0.0.1:5942/undrain", "undrain", [3]bool{0: true}},
			{"POST members/10.0.0.3:5942/shutdown", "quit", [3]bool{2: true}},
			{"POST members/10.0.0.2:5942/forget", "forget tcp://10.0.0.2:5942", [3]bool{0: true, 2: true}},
			{"POST services/echo/stop", "stop echo", [3]bool{0: true}},
			{"POST services/echo/restart?member=member-3", "start echo", [3]bool{2: true}},
			{"POST services/more/start?member=all", "start more", [3]bool{0: true, 2: true}},
			{`POST balancer/targets/disable {"balancer":"ws://b/","target":"ws://3/"}`, "ws://b/ ws://3/ false", [3]bool{2: true}},
		} {
			var d api.Done
			if code := g.ask(c.request, &d); code != http.StatusOK || d.Text == "" {
				t.Errorf("%s: status %d, %+v", c.request, code, d)
			}
			for i, f := range g.members {
				if f.did(c.does) != c.by[i] {
					t.Errorf("%s: %q done by member %d: %v", c.request, c.does, i+1, !c.by[i])
				}
			}
		}
		for request, does := range map[string]string{"POST members/member-3/reload": "reload false", `POST members/member-3/reload {"dryRun":true}`: "reload true"} {
			var r api.Reload
			if code := g.ask(request, &r); code != http.StatusOK || r.Number == 0 || r.Member != "tcp://10.0.0.3:5942" || !g.members[2].did(does) || g.members[0].did(does) {
				t.Errorf("%s: status %d, %+v", request, code, r)
			}
		}
		for request, status := range map[string]int{
			"POST members/member-3/forget":                                           http.StatusConflict,
			"POST members/member-2/drain":                                            http.StatusBadGateway,
			`POST members/member-3/drain {"deadline":"soon"}`:                        http.StatusBadRequest,
			"POST services/nothing/stop":                                             http.StatusConflict,
			"POST services/nothing/stop?member=member-3":                             http.StatusConflict,
			`POST balancer/targets/enable {"balancer":"ws://b/","target":"ws://9/"}`: http.StatusNotFound,
		} {
			var p api.Problem
			if code := g.ask(request, &p); code != status || p.Title == "" {
				t.Errorf("%s: status %d, %+v", request, code, p)
			}
		}
	})
}
