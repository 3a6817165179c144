//go:build linux

package httpproxy

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
	"github.com/kzfast/kzfast/e2e/harness/backend"
)

// twoOfEach starts two backends that run a script of e2e/apps, and two members in front of both. It returns the first
// backend and the URLs of the members. arguments returns those of a member.
func twoOfEach(t *testing.T, script string, arguments func(front string, backends []string) []string) (*backend.App, []string) {
	harness.Need(t, harness.AppModules)
	apps := []*backend.App{backend.NewApp(t), backend.NewApp(t)}
	var backends, members []string
	for _, a := range apps {
		a.Serve(nil, "node", backend.AppFile(t, script), a.Host, a.Port)
		backends = append(backends, "http://"+a.Host+":"+a.Port+"/")
	}
	for i, a := range apps {
		front := fmt.Sprintf("http://%s:%d/", apps[0].Public, harness.FreePort())
		command := append([]string{harness.Kzfast(t)}, arguments(front, backends)...)
		harness.Start(t, a.Dir, "member-"+harness.Itoa(i), nil, command...).WaitFor(harness.Started, 0, harness.Patience)
		members = append(members, front)
	}
	return apps[0], members
}

// hashing returns the arguments of a member that proxies the URLs below path, and hashes key.
func hashing(t *testing.T, path, key string) func(front string, backends []string) []string {
	return func(front string, backends []string) []string {
		file := filepath.Join(t.TempDir(), "member.xml")
		text := fmt.Sprintf(`<gateway-config><service>
			<name>app</name><accept>%s</accept><connect>%s</connect><connect>%s</connect><type>http.proxy</type>
			<properties><kz:connect.policy>hash</kz:connect.policy><kz:connect.hash>%s</kz:connect.hash></properties>
		</service></gateway-config>`, front+path, backends[0]+path, backends[1]+path, key)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return []string{"-config", file}
	}
}

func TestWithMCPOnTwoBackends(t *testing.T) {
	t.Parallel()
	app, members := twoOfEach(t, "mcp_server.mjs", hashing(t, "", "session-header:Mcp-Session-Id"))
	app.Client("20 sessions on 2 backends\n", backend.AppFile(t, "mcp_sessions.mjs"), members[0], members[1])
}

func TestWithSocketIOOnTwoBackends(t *testing.T) {
	t.Parallel()
	app, members := twoOfEach(t, "socketio_server.mjs", func(front string, backends []string) []string {
		return []string{"run", "--sticky", "--front", front, "--behind", backends[0] + "," + backends[1]}
	})
	app.Client("20 sessions\n", backend.AppFile(t, "socketio_sessions.mjs"), members[0], members[1])
}

func TestWithSockJSOnTwoBackends(t *testing.T) {
	t.Parallel()
	app, members := twoOfEach(t, "sockjs_server.mjs", hashing(t, "echo/", "path:2"))
	const want = "websocket: 2 backends\nxhr-streaming: 2 backends\nxhr-polling: 2 backends\neventsource: 2 backends\n"
	app.Client(want, backend.AppFile(t, "sockjs_sessions.mjs"), members[0]+"echo")
}
