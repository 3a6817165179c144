package front

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
)

// The date in its cookie releases a client from an ill member, so it has to get that cookie although it is refused. Any
// other client must not gain affinity to a member that has refused it.
func TestRefusalHasTheCookieOnlyIfTheBalancerAsks(t *testing.T) {
	const cookie = "gwha-x=1"
	for path, refuse := range map[string]func(Answer) string{
		"served": func(a Answer) string {
			w, _ := newTestWorker()
			var respond func(*session.HandshakeResponse)
			a.Action = ActionServe
			a.Local, _ = echoRoute()
			a.Local.Forwards = true
			a.Local.Handshake = func(_ *session.Worker, _ *session.Request, fn func(*session.HandshakeResponse)) func() {
				respond = fn
				return func() {}
			}
			route, _ := balancerRoute(a)
			c := connect(w, route)
			c.data([]byte(upgradeHead))
			respond(&session.HandshakeResponse{Status: http.StatusBadGateway})
			return c.text()
		},
		"relayed": func(a Answer) string {
			w, l := newTestWorker()
			a.Action, a.Dial, a.Authority, a.Path = ActionRelay, netip.MustParseAddrPort("127.0.0.5:8001"), "127.0.0.5:8001", "/echo"
			route, _ := balancerRoute(a)
			c := connect(w, route)
			c.data([]byte(upgradeHead))
			l.dials[0].data([]byte("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n"))
			return c.text()
		},
	} {
		for _, always := range []bool{false, true} {
			got := refuse(Answer{SetCookie: []byte(cookie), AlwaysSetsCookie: always})
			if !strings.HasPrefix(got, "HTTP/1.1 502 ") || strings.Contains(got, "Set-Cookie: "+cookie) != always {
				t.Errorf("%s, with AlwaysSetsCookie %t: the client gets %q", path, always, got)
			}
		}
	}
}
