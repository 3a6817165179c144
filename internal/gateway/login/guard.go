package login

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A guard admits the users of a service's realm. It is immutable.
type guard struct {
	realm   *realm
	clients *Cache // of all members; nil if none is known
	chain   func(front.Client) []*x509.Certificate
	Timeout time.Duration // session-timeout; 0: none
	roles   []string
	manages bool             // the service lets operators in, for whom names are no roles
	lacking []*atomic.Uint64 // by role: users who did not have it
	// Where credentials are looked for when there is no Authorization header.
	headers, params, cookies []string
	tokenMarker              string // the subprotocol before the token
}

// NewGuard makes the guard of a service, nil when anybody may use it.
func (l *Logins) NewGuard(c *conf.Service) (*guard, error) {
	if !c.Protected {
		return nil, nil
	}
	realm, err := l.realmOf(c.Realm)
	if err != nil {
		return nil, fmt.Errorf("realm %q: %w", c.Realm.Name, err)
	}
	made := &guard{
		realm: realm, clients: l.Clients, chain: l.chain, Timeout: c.Realm.SessionTimeout, roles: c.RequireRoles, manages: c.Type == "management.snmp",
		headers: c.Realm.Headers, params: c.Realm.QueryParams, cookies: c.Realm.Cookies,
		tokenMarker: c.Realm.Subprotocol,
	}
	for _, role := range c.RequireRoles {
		key := roleKey{c.Name, role}
		l.denied[key] = registry.Lookup[atomic.Uint64](l.Scope, key)
		made.lacking = append(made.lacking, l.denied[key])
	}
	return made, nil
}

// check takes as long as the realm's login servers, also when the client leaves: others
// may wait for the same answer. native says that a browser has to answer the challenge.
func (g *guard) check(client auth.Client, authorization []byte, native bool) front.Login {
	return g.decide(g.realm.check(client, authorization, g.roles), native)
}

func (g *guard) decide(res auth.Result, native bool) front.Login {
	if g.manages && res.Status == auth.OK {
		if i := slices.IndexFunc(g.roles, func(role string) bool { return !slices.Contains(res.Roles, role) }); i >= 0 {
			res = auth.Result{Status: auth.Challenge, Lacks: g.roles[i], User: res.Principal}
		}
	}
	if i := slices.Index(g.roles, res.Lacks); i >= 0 && g.lacking != nil {
		g.lacking[i].Add(1)
	}
	switch res.Status {
	case auth.OK:
		return front.Login{Principal: res.Principal, Roles: res.Roles, TokenClaims: headers.EncodeClaims(res.Claims), Expires: res.Expires}
	case auth.Forbidden:
		return front.Login{Status: http.StatusForbidden, Denial: denialOf(&res)}
	case auth.Limited:
		return front.Login{Status: http.StatusTooManyRequests, Denial: denialOf(&res)}
	case auth.Unavailable:
		return front.Login{Status: http.StatusServiceUnavailable, Denial: denialOf(&res)}
	}
	fault := ""
	if g.realm.Scheme == auth.Bearer && res.Denial > auth.NoCertificate { // the client has sent a token; RFC 6750 §3.1
		fault = `, error="invalid_token"`
	}
	return front.Login{Status: http.StatusUnauthorized, Challenge: g.realm.Challenge(native) + fault, Native: g.realm.Challenge(true) + fault, Denial: denialOf(&res)}
}

// Check implements [front.Authenticator].
func (g *guard) Check(t session.Transport, authorization []byte, later func(front.Login)) (l front.Login, now bool) {
	client := auth.Client{Addr: front.ClientOf(t.RemoteAddr())}
	if g.realm.certificates {
		client.Chain = g.chain(t)
	}
	if g.realm.queue == nil || authorization == nil {
		return g.check(client, authorization, false), true
	}
	if res, ok := g.realm.checkAtOnce(client, authorization, g.roles); ok {
		return g.decide(res, false), true
	}
	if l, ok := g.cachedLogin(client, authorization); ok {
		return l, true
	}
	authorization = bytes.Clone(authorization)
	g.realm.logins.Go(func() { later(g.withTicket(g.check(client, authorization, false), client, authorization)) })
	return front.Login{}, false
}

// Native implements [front.Authenticator].
func (g *guard) Native() bool { return !g.realm.Scheme.Application() }

// Find implements [front.CredentialFinder].
func (g *guard) Find(r *http1.Request) []byte {
	n := r.Count("Authorization")
	if value, _ := r.Header("Authorization"); n == 1 && len(value) > 0 { // a token of kilobytes is not copied
		return value
	}
	if g.tokenMarker != "" && n == 0 {
		if _, token, found := headers.CutToken(headers.Offered(r), g.tokenMarker); found {
			return g.value(token)
		}
	}
	return g.find(ValuesOf(r), string(r.RawQuery))
}

// ValuesOf is [http.Header.Values] for a request on a loop.
func ValuesOf(r *http1.Request) func(name string) []string {
	return func(name string) (list []string) {
		r.Each(name, func(v []byte) bool {
			list = append(list, string(v))
			return true
		})
		return list
	}
}

// find gives the value of Authorization, or else the first of the realm's
// other sources that is there, as a value of Authorization. What stands in a
// request twice is as good as nothing (config.md §13.2).
func (g *guard) find(header func(name string) []string, query string) []byte {
	if list := header("Authorization"); len(list) > 0 {
		return single(list)
	}
	for _, source := range []struct {
		names  []string
		values func(name string) []string
	}{
		{g.headers, header},
		{g.params, func(name string) []string { return params(query, name) }},
		{g.cookies, func(name string) []string { return cookies(header("Cookie"), name) }},
	} {
		for _, name := range source.names {
			if list := source.values(name); len(list) > 0 {
				return g.value(single(list))
			}
		}
	}
	return nil
}

func single(list []string) []byte {
	if len(list) > 1 {
		return nil
	}
	return []byte(list[0])
}

// value puts the scheme's word before a bare token.
func (g *guard) value(v []byte) []byte {
	if len(v) == 0 || bytes.IndexByte(v, ' ') > 0 {
		return v
	}
	return append([]byte(g.realm.Scheme.Word()+" "), v...)
}

// cookies gives the values of the cookies of that name.
func cookies(lines []string, name string) (list []string) {
	for pair := range strings.SplitSeq(strings.Join(lines, ";"), ";") {
		if k, v, ok := strings.Cut(strings.TrimSpace(pair), "="); ok && k == name {
			list = append(list, strings.Trim(v, `"`))
		}
	}
	return list
}

// params gives the decoded values of a query parameter. A plus stays one:
// credentials are base64.
func params(query, name string) (list []string) {
	for pair := range strings.SplitSeq(query, "&") {
		k, v, _ := strings.Cut(pair, "=")
		k, badName := url.PathUnescape(k)
		if v, err := url.PathUnescape(v); badName == nil && err == nil && k == name {
			list = append(list, v)
		}
	}
	return list
}

var _ front.CredentialFinder = (*guard)(nil)
