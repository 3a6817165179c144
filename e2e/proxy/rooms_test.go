//go:build linux

package proxy

import (
	"slices"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// A y-websocket server holds its documents in memory, so clients see each other's edits only if all members have sent
// them to one server. Each member lists the servers in another order.
func TestWithYWebSocketOnThreeServers(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.AppModules)
	var servers []string
	var app *backend.App
	for range 3 {
		app = backend.NewApp(t)
		app.Serve([]string{"HOST=" + app.Host, "PORT=" + app.Port}, "node", backend.AppFile(t, "node_modules/@y/websocket-server/src/server.js"))
		servers = append(servers, app.Host+":"+app.Port)
	}
	rig, client := harness.NewRig(t, 3), []string{backend.AppFile(t, "yjs.mjs"), "24"}
	for i, kind := range [][2]string{{"proxy", "ws"}, {"proxy", "ws"}, {"http.proxy", "http"}} {
		connects := ""
		for _, server := range slices.Concat(servers[i:], servers[:i]) {
			connects += "<connect>" + kind[1] + "://" + server + "/</connect>"
		}
		m := rig.Run(i, harness.Svc("docs", kind[0], kind[1], "/docs/", connects,
			harness.Props("kz:connect.policy", "hash", "kz:connect.hash", "path", "kz:connect.request", "client")))
		client = append(client, "ws://"+m.Addr()+"/docs")
	}
	app.Client("24 documents are shared\n", client...)
}
