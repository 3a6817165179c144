//go:build linux

package compatibility

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// findMember prints the member that the balancer at $1 picks.
const findMember = `curl --silent --include --max-time 5 --noproxy '*' \
  -H 'Connection: Upgrade' -H 'Upgrade: websocket' -H 'Sec-WebSocket-Version: 13' -H 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==' \
  -H 'Kz-Redirect: follow, always' "$1" | tr -d '\r' | sed -n 's/^[Ll]ocation: //p'`

// A script that only reads Location finds a member every time: also when the balancer picks the member that the script
// has reached, and right after the loss of another member.
func TestReleasesScriptReadsLocation(t *testing.T) {
	t.Parallel()
	harness.Installed(t, "curl", "curl")
	for name, program := range map[string]string{"release": harness.Latest.Program(t), "tree": harness.Kzfast(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, balancer := newBalancedPair(t, program)
			wantMembers := func(members ...*harness.Member) {
				t.Helper()
				var found []string
				harness.Eventually(t, harness.Patience, func() bool {
					location := harness.Output(t, exec.Command("sh", "-c", findMember, "sh", "http://"+balancer+"/echo"))
					if !strings.HasSuffix(location, "/member") {
						t.Fatalf("the script prints %q", location)
					}
					found = append(found, location)
					return !slices.ContainsFunc(members, func(m *harness.Member) bool { return !slices.Contains(found, "http://"+m.Addr()+"/member") })
				}, "the script does not find every member")
			}
			wantMembers(r.Members...)
			at := r.Members[0].Mark()
			r.Members[1].Kill()
			r.Members[0].WaitFor("has gone down", at, harness.Patience)
			wantMembers(r.Members[0])
		})
	}
}

// The Go client reaches both members and knows their addresses, whichever of client and gateway is older.
func TestReleasesClientFollowsRedirects(t *testing.T) {
	t.Parallel()
	old, now := harness.Latest.Program(t), harness.Kzfast(t)
	for _, pair := range []struct{ client, gateway string }{{old, now}, {now, old}} {
		r, balancer := newBalancedPair(t, pair.gateway)
		for _, m := range r.Members {
			harness.Eventually(t, harness.Patience, func() bool {
				out := harness.Output(t, exec.Command(pair.client, "client", "ws://"+balancer+"/echo", "--in-band=false", "--count", "1", "--json"))
				return strings.Contains(out, "ws://"+m.Addr()+"/member")
			}, "%s does not reach %s of %s", pair.client, m.Name, pair.gateway)
		}
	}
}

// newBalancedPair starts a cluster of two, and returns the address of the balancer, which only the first member binds.
func newBalancedPair(t *testing.T, program string) (r *harness.Rig, balancer string) {
	t.Helper()
	r = harness.NewRig(t, 2)
	for _, m := range r.Members {
		m.Program = program
	}
	balancer = r.Members[0].Addr()
	uri := "ws://" + balancer + "/echo"
	r.RunCluster(harness.Elements("service", harness.Elements("name", "balancer", "accept", uri, "type", "balancer")+harness.Options("ws.bind", "{ip}:{port}")) +
		harness.Svc("echo", "echo", "ws", "/member", harness.Elements("balance", uri), ""))
	return r, balancer
}
