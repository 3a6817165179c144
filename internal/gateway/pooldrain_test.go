package gateway

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
)

// Whichever way a drain names a server, it reaches the pool that a reload moves the server into, and stays in
// all its services when another reload moves it out.
func TestDrainFollowsAServerIntoAPoolAndOut(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		targets []string // with %s for the address
		service string
		want    string // the services with the drain before there is a pool
	}{
		"an address":          {[]string{"%s"}, "", "api chat"},
		"a path":              {[]string{"ws://%s/ws"}, "", "chat"},
		"both paths":          {[]string{"http://%s/api/", "ws://%s/ws"}, "", "api chat"},
		"one of its services": {[]string{"%s"}, "api", "api"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, one, two := localAddr(t), newCheckedServer(t, "one").Listener.Addr().String(), newCheckedServer(t, "two").Listener.Addr().String()
			connects := func(uri string) string {
				return fmt.Sprintf("<connect>"+uri+"</connect><connect>"+uri+"</connect>", one, two)
			}
			services := func(api, chat string) string {
				return fmt.Sprintf("<service><name>api</name><accept>http://%s/api/</accept>%s<type>http.proxy</type></service>"+
					"<service><name>chat</name><accept>ws://%[1]s/ws/</accept>%[3]s<type>proxy</type></service>", at, api, chat)
			}
			separate := services(connects("http://%s/api/"), connects("ws://%s/ws"))
			pooled := "<kz:pool><name>app</name>" + connects("http://%s") + "</kz:pool>" +
				services("<connect>pool://app/api/</connect>", "<connect>pool://app/ws</connect>")
			r := startReloading(t, separate)
			wantDrained := func(when, want string) {
				t.Helper()
				var drained []api.Use
				uses, _ := api.FindUses(r.services.Services(), one, "")
				for _, u := range uses {
					if u.Row.State == "drained" {
						drained = append(drained, u)
					}
				}
				if got := strings.Join(api.ServiceNames(drained), " "); got != want {
					t.Fatalf("%s, the server is drained in %q, want %q", when, got, want)
				}
			}
			for _, target := range c.targets {
				if err := r.steering().DrainBackEnd(fmt.Sprintf(target, one), c.service, 0, false); err != nil {
					t.Fatal(err)
				}
			}
			wantDrained("at first", c.want)
			r.reload(pooled)
			wantDrained("in the pool", "api chat")
			reply, _ := chat(t, at, "ws")
			wantReply(t, reply, "two  hi")
			r.reload(strings.NewReplacer("app/api/", "app/v2/", "app/ws", "app/ws2").Replace(pooled))
			wantDrained("with other paths", "api chat")
			r.reload(separate)
			wantDrained("out of the pool", "api chat")
			r.reload(pooled)
			if _, err := r.steering().UndrainBackEnd(fmt.Sprintf(c.targets[0], one), c.service); err != nil {
				t.Fatal(err)
			}
			wantDrained("after the undrain", "")
		})
	}
}
