//go:build linux

package hosts

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/e2e/harness"
)

var (
	issuerKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	base64URL = base64.RawURLEncoding.EncodeToString
)

// addCredentialServices adds /who, whose backend says which member has brought which client, /internal, which admits
// only the members' own addresses, and /private, which needs a token.
func (c *cell) addCredentialServices() {
	c.serve(outside, ":9002", func(w http.ResponseWriter, r *http.Request) {
		member, _, _ := net.SplitHostPort(r.RemoteAddr)
		webSocket(func(ws *harness.WSConn) {
			ws.Reply(finalFrame|harness.OpText, []byte(member+" "+r.Header.Get("X-Real-IP")))
			serveEcho(ws)
		})(w, r)
	})
	c.addServices("/who", `<properties><kz:balancer.affinity>cookie</kz:balancer.affinity></properties>`,
		`<connect>ws://`+outsideIP+`:9002/</connect><type>proxy</type><properties><kz:connect.rate>100</kz:connect.rate></properties>`)
	c.addServices("/internal", `<properties><kz:balancer.policy>round-robin</kz:balancer.policy></properties>`,
		`<type>echo</type><accept-options><kz:client.allow>10.77.0.1,10.77.0.2</kz:client.allow></accept-options>`)

	for _, h := range c.hosts {
		c.serve(h.index, ":9003", func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","kid":"1","x":%q}]}`, base64URL(issuerKey.Public().(ed25519.PublicKey)))
		})
	}
	c.edit(`<security>`, `<service><name>private</name><accept>wss://`+publicName+`/private</accept><type>echo</type>
		<realm-name>staff</realm-name><authorization-constraint><require-valid-user/></authorization-constraint></service>$0`)
	c.edit(`</security>`, `<realm><name>staff</name><authentication><http-challenge-scheme>Bearer</http-challenge-scheme>
		<login-modules><login-module><type>jwt</type><success>required</success>
		<options><keys>http://127.0.0.1:9003/</keys><issuer>login</issuer><audience>gateway</audience></options>
		</login-module></login-modules></authentication></realm>$0`)
}

func (c *cell) dialTLS(addr string) (net.Conn, error) {
	conn, err := c.lab.Inside(outside)(addr)
	if err != nil {
		return nil, err
	}
	return tls.Client(conn, &tls.Config{RootCAs: c.roots, ServerName: publicName}), nil
}

// A visit is the outcome of a connection to /who.
type visit struct{ cookie, member, client string }

// visit connects to the public name at h, as a client that follows no redirects.
func (h *host) visit(headers ...string) (v visit, err error) {
	ws, r, err := harness.Knock(h.c.dialTLS, h.addrs[0]+":443", "wss://"+publicName+"/who", headers...)
	if err != nil {
		return v, err
	}
	defer ws.Close()
	if r.Status != http.StatusSwitchingProtocols {
		return v, fmt.Errorf("%s responds with %d", h, r.Status)
	}
	v.cookie = r.Cookie()
	message, err := ws.Next()
	if err == nil {
		_, err = fmt.Sscan(string(message), &v.member, &v.client)
	}
	return v, err
}

// collectCookies gets an affinity cookie from each member.
func (c *cell) collectCookies() map[*host]string {
	cookies := make(map[*host]string)
	for _, h := range c.hosts {
		c.require("cookie", poll(c.limit, func() error {
			v, err := h.visit()
			if err == nil && (v.cookie == "" || v.member != h.addrs[0]) {
				return fmt.Errorf("%s gives a new client %+v", h, v)
			}
			cookies[h] = v.cookie
			return err
		}))
	}
	return cookies
}

// wantCookiesHonored shows each cookie to each member. The other member has to relay the client to the cookie's issuer,
// which learns the client's address from a voucher.
func (c *cell) wantCookiesHonored(cookies map[*host]string) {
	for issuer, cookie := range cookies {
		for _, h := range c.hosts {
			c.require(fmt.Sprintf("cookie of %s at %s", issuer, h), poll(c.limit, func() error {
				v, err := h.visit("Cookie: " + cookie)
				if err == nil && (v.member != issuer.addrs[0] || v.client != outsideIP) {
					return fmt.Errorf("the backend gets the client %s from %s", v.client, v.member)
				}
				return err
			}))
		}
	}
}

// wantOutsiderRefused requires that a relayed client does not get the access of the member that relays it, even if
// the voucher is out of date.
func (c *cell) wantOutsiderRefused() {
	for _, h := range c.hosts {
		for range 4 { // every other one is relayed
			c.require("voucher", poll(c.limit, func() error {
				ws, r, err := harness.Knock(c.dialTLS, h.addrs[0]+":443", "wss://"+publicName+"/internal")
				if err != nil {
					return err
				}
				ws.Close()
				if r.Status == http.StatusSwitchingProtocols {
					c.require("voucher", fmt.Errorf("%s admits a client from outside kz:client.allow", h))
				}
				return nil
			}))
		}
	}
}

// token returns a JWT that is valid between two offsets from the true time.
func token(from, until time.Duration) string {
	now := time.Now()
	claims := fmt.Appendf(nil, `{"iss":"login","aud":"gateway","sub":"joe","nbf":%d,"exp":%d}`, now.Add(from).Unix(), now.Add(until).Unix())
	signed := base64URL([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + base64URL(claims)
	return signed + "." + base64URL(ed25519.Sign(issuerKey, []byte(signed)))
}

// wantTokensJudgedAt requires each member to judge tokens by its own present clock. offset is the victim's.
func (c *cell) wantTokensJudgedAt(offset time.Duration) {
	for h, now := range map[*host]time.Duration{c.victim: offset, c.partner: 0} {
		for _, valid := range [][2]time.Duration{{-time.Hour, time.Hour}, {-time.Hour, 2 * time.Minute}, {-time.Hour, -2 * time.Minute}, {0, time.Hour}} {
			want := http.StatusUnauthorized
			if valid[0] <= now && now < valid[1] {
				want = http.StatusSwitchingProtocols
			}
			c.require("token", poll(c.limit, func() error {
				r, err := harness.Ask(c.dialTLS, h.addrs[0]+":443", "wss://"+publicName+"/private", "Authorization: Bearer "+token(valid[0], valid[1]))
				if err == nil && r.Status != want {
					return fmt.Errorf("%s responds to one for %v with %d, want %d", h, valid, r.Status, want)
				}
				return err
			}))
		}
	}
}
