//go:build linux

package security

import (
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

func TestIssuersKeysOutlastAReload(t *testing.T) {
	harness.BothWays(t, func(t *testing.T) {
		r, staff := harness.NewRig(t, 1), newIssuer(t)
		_, realm := harness.GuardedBy("staff", "Bearer", "jwt", harness.Elements("keys", staff.URL, "issuer", "id", "audience", "gateway"))
		m := r.Run(0, harness.Svc("echo", "echo", "ws", "/echo", "", "<realm-name>staff</realm-name><authorization-constraint><require-valid-user/></authorization-constraint>")+
			harness.Elements("security", realm))
		want := func(when, token string, status int) {
			t.Helper()
			if res, err := harness.Ask(harness.Plain, m.Addr(), "ws://"+m.Addr()+"/echo", token); err != nil || res.Status != status {
				t.Fatalf("%s: got %+v, %v; want %d", when, res, err, status)
			}
		}
		withdrawn := staff.token(t)
		want("at first", withdrawn, http.StatusSwitchingProtocols)
		staff.rotate(t)
		m.Reload()
		want("a key that was withdrawn before the reload", withdrawn, http.StatusUnauthorized)

		staff.Close()
		m.Reload()
		m.Reload() // No token has arrived in between.
		want("while the issuer is down", staff.token(t), http.StatusSwitchingProtocols)
		want("a withdrawn key while the issuer is down", withdrawn, http.StatusServiceUnavailable)
	})
}
