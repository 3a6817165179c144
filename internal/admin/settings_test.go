package admin

import (
	"maps"
	"testing"
	"testing/synctest"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestDifferences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		g.members[0].settings = []api.Setting{{Path: "same", Value: "1"}, {Path: "host", Value: "a", PerHost: true}, {Path: "limit", Value: "1"}, {Path: "accept", Value: "x"}, {Path: "accept", Value: "y"}}
		g.members[1].settings = []api.Setting{{Path: "same", Value: "1"}, {Path: "host", Value: "b", PerHost: true}, {Path: "limit", Value: "2"}, {Path: "accept", Value: "x"}, {Path: "more", Value: "z"}}
		var l api.List[api.Difference]
		g.ask("GET config/diff", &l)
		want := map[string]map[string]string{
			"accept": {"tcp://10.0.0.1:5942": "x, y", "tcp://10.0.0.2:5942": "x"},
			"limit":  {"tcp://10.0.0.1:5942": "1", "tcp://10.0.0.2:5942": "2"},
			"more":   {"tcp://10.0.0.2:5942": "z"},
		}
		for _, d := range l.Items {
			if !maps.Equal(d.Values, want[d.Path]) {
				t.Errorf("%+v", d)
			}
			delete(want, d.Path)
		}
		if len(want) > 0 {
			t.Errorf("not told: %v", want)
		}
	})
}

func TestRemoteBackendsThatDifferAreListedSeparately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		for path, values := range map[string][2]string{
			"service app/connect 2":   {"http://blue:4000/", "http://green:4000/"},
			"service mixed/connect":   {"tcp://localhost:1", "tcp://10.0.0.9:1"},
			"service same/connect":    {"http://app:4000/", "http://app:4000/"},
			"service sidecar/connect": {"http://localhost:4000/", "http://127.0.0.1:4001/"},
			"service app/accept":      {"http://one/", "http://two/"},
			"cluster/connect":         {"tcp://two:5942", "tcp://one:5942"},
		} {
			for i, m := range g.members {
				m.settings = append(m.settings, api.Setting{Path: path, Value: values[i], PerHost: true})
			}
		}
		var d api.Differences
		g.ask("GET config/diff", &d)
		if len(d.Items) > 0 || len(d.Backends) != 2 || d.Backends[0].Path != "service app/connect 2" || d.Backends[1].Path != "service mixed/connect" {
			t.Errorf("got %+v, want only the backends of app and mixed", d)
		}
	})
}

// Sent is what all members have sent, the rest is how the asked member sees it.
func TestBalancerSumsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2)
		g.members[0].set(func() {
			g.members[0].balancers = []api.BalancerURI{{URI: "ws://b/", Targets: []api.Target{{URI: "ws://1/", State: "ejected", Sent: 1}, {URI: "ws://2/", Sent: 10}}}}
		})
		g.members[1].set(func() {
			g.members[1].balancers = []api.BalancerURI{{URI: "ws://b/", Targets: []api.Target{{URI: "ws://1/", State: "active", Sent: 100}}}}
		})
		for range 2 { // the answer does not grow
			var l api.List[api.BalancerURI]
			g.ask("GET balancer", &l)
			if len(l.Items) != 1 || l.Items[0].Targets[0].Sent != 101 || l.Items[0].Targets[0].State != "ejected" || l.Items[0].Targets[1].Sent != 10 {
				t.Errorf("%+v", l.Items)
			}
		}
	})
}
