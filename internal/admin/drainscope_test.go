package admin

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/kzfast/kzfast/internal/admin/api"
)

func TestDrainTarget(t *testing.T) {
	for _, c := range []struct{ uri, typed, service, want string }{
		{"app:3000", "app:3000", "", "app:3000"},
		{"http://app:80/", "http://app", "", "app:80"},
		{"http://app:80/", "http://app/", "", "app:80"},
		{"http://app:80/", "http://app", "page", "app:80"},
		{"http://app:80/", "http://app/", "page", "http://app:80/"},
		{"http://app:80/api/", "http://app/api/", "", "http://app:80/api/"},
		{"ws://app:80/?v=2", "ws://app/?v=2", "", "ws://app:80/?v=2"},
		{"tcp://app:25", "tcp://app:25", "", "app:25"},
		{"http://unix:/run/app.sock:/", "http://unix:/run/app.sock", "", "unix:/run/app.sock"},
		{"pipe://inner", "pipe://inner", "", "pipe://inner"},
	} {
		if got := drainTarget(c.uri, c.typed, c.service); got != c.want {
			t.Errorf("%s in service %q: got %s, want %s", c.typed, c.service, got, c.want)
		}
	}
}

func TestDrainNamesTheServicesOfAServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t, 2, func(g *rig) {
			g.members[1].services = []api.Service{
				{Name: "api", BackEnds: []api.Target{{URI: "http://b:80/api/"}}},
				{Name: "chat", BackEnds: []api.Target{{URI: "ws://b:80/chat"}}},
				{Name: "page", BackEnds: []api.Target{{URI: "http://b:80/", State: "drained"}}},
			}
		})
		for request, want := range map[string]string{
			`drain {"backEnd":"b:80"}`:               "b:80 gets no new clients; its current clients stay connected. This applies to services api, chat and page",
			`drain {"backEnd":"http://b:80/api/"}`:   "http://b:80/api/ gets no new clients; its current clients stay connected. The server at b:80 is still used by service chat",
			`undrain {"backEnd":"http://b:80/api/"}`: "http://b:80/api/ gets clients again. The server at b:80 is still drained in service page",
		} {
			var d api.Done
			if code := g.ask("POST backends/"+request, &d); code != http.StatusOK || d.Text != want {
				t.Errorf("%s: status %d, %q; want %q", request, code, d.Text, want)
			}
		}
	})
}
