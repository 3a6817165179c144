//go:build linux

package proxy

import (
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// A framework is a server whose clients have conversations of its own with it, and its client library, which
// returns by itself when the server has ended it.
type framework struct {
	name    string
	client  string // in apps/handover; it says "works" whenever the server has answered on a new connection
	service string // where the server has what the client speaks to
	scheme  string // in the URL that the library takes
	end     string // what the library tells of it
	serve   func(t *testing.T) (server *harness.Process, addr string)
}

var frameworks = []framework{
	{"Phoenix channels", "phoenix.mjs", "/", "ws", "closed with 1012", nodeServer("handover/phoenix_server.mjs")},
	{"graphql-ws", "graphqlws.mjs", "/", "ws", "closed with 1001 Going away", nodeServer("handover/graphqlws_server.mjs")},
	{"Socket.IO", "socketio.mjs", "/socket.io", "ws", "transport close", nodeServer("socketio_server.mjs")},
	{"SignalR", "signalr.mjs", "/chat", "http", "WebSocket closed with status code: 1012 (back end lost).", signalRServer},
	{"mqtt.js", "mqtt.mjs", "/", "ws", "closed", mosquittoServer},
}

func nodeServer(file string) func(t *testing.T) (*harness.Process, string) {
	return func(t *testing.T) (*harness.Process, string) {
		t.Helper()
		a := backend.NewApp(t)
		a.Serve(nil, "node", backend.AppFile(t, file), a.Host, a.Port)
		return a.Process, a.Host + ":" + a.Port
	}
}

func signalRServer(t *testing.T) (*harness.Process, string) {
	t.Helper()
	a := backend.NewApp(t)
	a.ServeSignalR()
	return a.Process, a.Host + ":" + a.Port
}

func mosquittoServer(t *testing.T) (*harness.Process, string) {
	t.Helper()
	b := harness.Mosquitto(t, harness.NewFleet(t, harness.FleetSpec{Members: 1}))
	return b.Process, b.Addrs["ws"]
}

// TestWithFrameworksThatRestart ends a server that gives no token while another one is up. Whether the service has a
// handover or not, clients see the same end and return by themselves.
//
//ci:must-run // the clients of frameworks return as before, whatever handover is set
func TestWithFrameworksThatRestart(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	for _, f := range frameworks {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			first, at := f.serve(t)
			_, next := f.serve(t)
			handovers, xml := []string{"never", "resume"}, ""
			for _, h := range handovers {
				xml += harness.Svc(h, "proxy", "ws", "/"+h, "<connect>ws://"+at+f.service+"</connect><connect>ws://"+next+f.service+"</connect>",
					harness.Props("kz:handover", h)+"<connect-options>"+harness.Elements("kz:connect.request", "client")+"</connect-options>")
			}
			r := harness.NewRig(t, 1)
			m := r.Run(0, xml)
			var clients []*harness.Process
			for _, h := range handovers {
				c := harness.Start(t, r.Dir, h, nil, "node", backend.AppFile(t, "handover/"+f.client), f.scheme+"://"+m.Addr()+"/"+h)
				c.WaitFor("works\n", 0, harness.Patience)
				clients = append(clients, c)
			}
			first.Signal(syscall.SIGTERM)
			want := "works\n" + f.end + "\nworks\n"
			for _, c := range clients {
				harness.Holds(harness.Patience, func() bool { return strings.Count(c.Text(0), "works\n") == 2 || c.Ended() })
				if got := c.Text(0); got != want {
					t.Errorf("%s: the client says\n%s\nwant\n%s", c.Name, got, want)
				}
			}
		})
	}
}
