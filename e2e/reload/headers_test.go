//go:build linux

package reload

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The gateway's own handshake has nothing of the client's but the login, which the next backend needs too.
func TestIdentityHeadersSurviveAReload(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		rig := harness.NewRig(t, 1)
		rig.WriteUsers()
		const closeFrame, textFrame, restart = 0x88, 0x81, "\x03\xf4"
		connects := ""
		for _, host := range []string{".240", ".241"} {
			backend := harness.WSBackend(t, rig.Network+host, func(r *http.Request, c *harness.WSConn) {
				c.Reply(textFrame, []byte(strings.Join([]string{host, r.Header.Get("Remote-User"), r.Header.Get("Remote-Groups"), r.Header.Get("X-Stage")}, " ")))
				if _, _, err := c.RawFrame(); err == nil {
					c.Reply(closeFrame, []byte(restart))
				}
			})
			connects += "<connect>ws://" + backend.Addr + "/</connect>"
		}
		m := rig.Run(0, harness.Realm("Basic")+harness.Svc("app", "proxy", "ws", "/app", connects, harness.Props(
			"kz:handover", "restart", "kz:user.header", "Remote-User", "kz:roles.header", "Remote-Groups", "kz:request.header.set", "X-Stage: test",
		)+harness.Protected))
		c := m.Connect(t, "/app", "Authorization: Basic "+base64.StdEncoding.EncodeToString([]byte("joe:welcome")), "Remote-User: root")
		greeted := func(want string) {
			t.Helper()
			if got, err := c.Next(); err != nil || string(got) != want {
				t.Fatalf("got %q, %v; want %q", got, err, want)
			}
		}
		greeted(".240 joe AUTHORIZED test")
		m.Reload()
		if _, err := c.Write(harness.Frame(1, []byte("restart"))); err != nil {
			t.Fatal(err)
		}
		greeted(".241 joe AUTHORIZED test")
	})
}
