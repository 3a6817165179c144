//go:build linux

package clients

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// TestWithClientsOfOthers lets clients that follow a redirect to a ws URI alone in by the balancer, and checks
// that a member has answered them. TestWithClientLibraries has those that are led as they come.
func TestWithClientsOfOthers(t *testing.T) {
	t.Parallel()
	f := harness.PublicFleet(t, harness.Setting{Name: "kz:balancer.mode", Text: "redirect"}, harness.Setting{Name: "kz:balancer.location", Text: "ws"})
	for name, run := range map[string]func(t *testing.T, uri, text string) (peer string){
		"Node ws": nodeWS, "Python websockets": python("sockets.py"), "Python websocket-client": python("client.py"),
	} {
		t.Run(name, func(t *testing.T) {
			peer := run(t, f.URI(), "from "+name)
			if f.ByURI("ws://"+peer+"/echo") == nil {
				t.Errorf("echoed by %q; members are %s", peer, f.DoorsOfMembers())
			}
		})
	}
}

// TestNodeClientWithoutRedirects shows that a client that follows no redirect gets in by
// default, and that it needs that: in the mode redirect the same script fails.
func TestNodeClientWithoutRedirects(t *testing.T) {
	t.Parallel()
	harness.Need(t, harness.NodeModules)
	run := func(f *harness.Fleet) (string, error) {
		out, err := exec.Command("node", "node/ws.js", f.URI(), "text", "0").CombinedOutput()
		return string(out), err
	}
	if out, err := run(harness.PublicFleet(t)); err != nil {
		t.Errorf("by default: %v, %q", err, out)
	}
	if out, err := run(harness.PublicFleet(t, harness.Setting{Name: "kz:balancer.mode", Text: "redirect"})); err == nil || !strings.Contains(out, "302") {
		t.Errorf("mode redirect: %v, %q; want a failure by 302", err, out)
	}
}

// TestWithCurl follows the 302 with curl and upgrades at the member.
func TestWithCurl(t *testing.T) {
	t.Parallel()
	harness.Installed(t, "curl", "curl")
	f := harness.PublicFleet(t)
	p := harness.Start(t, f.Dir, "curl", nil, "curl", "--silent", "--verbose", "--location", "--http1.1",
		"--max-time", "20", "--header", "Connection: Upgrade", "--header", "Upgrade: websocket", "--header", harness.Follows,
		"--header", "Sec-WebSocket-Version: 13", "--header", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
		strings.Replace(f.URI(), "ws:", "http:", 1))
	p.WaitFor("Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=", 0, harness.Patience)
	p.Kill()
	harness.InOrder(t, p.Text(0), "< HTTP/1.1 302 Found", "< location: http://"+f.Network, "< HTTP/1.1 101 Web Socket Protocol Handshake")
}

// nodeWS runs package ws of Node.
func nodeWS(t *testing.T, uri, text string) string {
	t.Helper()
	harness.Need(t, harness.NodeModules)
	out := harness.Output(t, exec.Command("node", "node/ws.js", uri, text))
	peer, _ := strings.CutPrefix(out, "ws://")
	peer, _ = strings.CutPrefix(peer, "http://")
	peer, _ = strings.CutSuffix(peer, "/echo")
	return peer
}

// python runs a script with the libraries of python/requirements.txt.
func python(script string) func(t *testing.T, uri, text string) string {
	return func(t *testing.T, uri, text string) string {
		t.Helper()
		path, err := harness.PythonPackages()
		if err != nil {
			t.Skip(err)
		}
		cmd := exec.Command("python3", filepath.Join("python", script), uri, text)
		cmd.Env = append(os.Environ(), "PYTHONPATH="+path, "PYTHONDONTWRITEBYTECODE=1")
		return harness.Output(t, cmd)
	}
}
