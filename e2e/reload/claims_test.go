//go:build linux

package reload

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

// The token is not at hand when a session moves to its next backend, so the claims have to stay with the session.
func TestClaimsAndTheirSecretSurviveAReload(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		const secret, closeFrame, textFrame, restart = "0123456789abcdef0123456789abcdef", 0x88, 0x81, "\x03\xf4"
		rig := harness.NewRig(t, 1)
		file := filepath.Join(rig.Dir, "jwt.secret")
		if err := os.WriteFile(file, []byte(secret+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		connects := ""
		for _, host := range []string{".240", ".241"} {
			connects += "<connect>ws://" + harness.WSBackend(t, rig.Network+host, func(r *http.Request, c *harness.WSConn) {
				c.Reply(textFrame, fmt.Append(nil, r.Header["X-Tenant"]))
				if _, _, err := c.RawFrame(); err == nil {
					c.Reply(closeFrame, []byte(restart))
				}
			}).Addr + "/</connect>"
		}
		_, realm := harness.GuardedBy("app", "Bearer", "jwt", harness.Elements("secret-file", file))
		m := rig.Run(0, harness.Elements("security", realm)+harness.Svc("app", "proxy", "ws", "/app", connects,
			harness.Props("kz:handover", "restart", "kz:claim.header", "X-Tenant: tenant")+
				"<realm-name>app</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>"))

		encode, mac := base64.RawURLEncoding.EncodeToString, hmac.New(sha256.New, []byte(secret))
		signed := encode([]byte(`{"alg":"HS256"}`)) + "." + encode(fmt.Appendf(nil, `{"sub":"joe","tenant":"acme","exp":%d}`, time.Now().Add(time.Hour).Unix()))
		mac.Write([]byte(signed))
		lines := []string{"Authorization: Bearer " + signed + "." + encode(mac.Sum(nil)), "X-Tenant: forged"}
		greeted := func(c interface{ Next() ([]byte, error) }, by string) {
			t.Helper()
			if got, err := c.Next(); err != nil || string(got) != "[acme]" {
				t.Fatalf("%s has received %q, %v; want [acme]", by, got, err)
			}
		}
		c := m.Connect(t, "/app", lines...)
		greeted(c, "the first backend")
		m.Reload()
		greeted(m.Connect(t, "/app", lines...), "the backend of a new client")
		if _, err := c.Write(harness.Frame(1, []byte("restart"))); err != nil {
			t.Fatal(err)
		}
		greeted(c, "the next backend")
	})
}
