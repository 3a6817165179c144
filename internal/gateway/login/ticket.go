package login

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A ticket is a login that an authentication server has accepted. The other members cache it for as long as its session
// lasts. It is the Ticket of a [front.Login].
type ticket struct {
	CachedLogin
	recheck func(done func(auth.Status)) // checks the login with the server; nil unless it came from the cache
}

// credentials returns every input on which the result of the realm's servers depends.
func (g *guard) credentials(client auth.Client, authorization []byte) [][]byte {
	credentials := [][]byte{[]byte(g.realm.identity), authorization}
	if client.Chain != nil {
		credentials = append(credentials, client.Chain[0].Raw)
	}
	for _, role := range g.roles {
		credentials = append(credentials, []byte(role))
	}
	return credentials
}

// withTicket returns l with a ticket, the record under which the other members cache the login.
func (g *guard) withTicket(l front.Login, client auth.Client, authorization []byte) front.Login {
	if l.Status != 0 || g.clients == nil {
		return l
	}
	ends := l.Expires
	if g.Timeout > 0 && (ends.IsZero() || time.Until(ends) > g.Timeout) {
		ends = time.Now().Add(g.Timeout)
	}
	l.Ticket = &ticket{CachedLogin: CachedLogin{Key: g.clients.KeyOf(g.credentials(client, authorization)...), User: l.Principal, Roles: l.Roles, Claims: l.TokenClaims, Ends: ends}}
	return l
}

// cachedLogin admits a client from the login cache if its member has just failed. The authentication server is
// consulted later, after the burst of reconnects.
func (g *guard) cachedLogin(client auth.Client, authorization []byte) (l front.Login, ok bool) {
	known := g.clients.Lookup(func() [][]byte { return g.credentials(client, authorization) })
	if known == nil {
		return l, false
	}
	authorization = bytes.Clone(authorization)
	recheck := func(done func(auth.Status)) {
		g.realm.logins.Go(func() { done(g.realm.check(client, authorization, g.roles).Status) })
	}
	return front.Login{Principal: known.User, Roles: known.Roles, TokenClaims: known.Claims, Expires: known.Ends, Ticket: &ticket{*known, recheck}}, true
}

// hold shares the login t with the other members' caches until the session of r ends.
func (r *timedReceiver) hold(ch session.Channel, t *ticket, clients *Cache) {
	r.ticket, r.clients = t, clients
	clients.Enter(&t.CachedLogin)
	if t.recheck != nil {
		r.scheduleRecheck(ch)
	}
}

// scheduleRecheck verifies a cached login after a random delay, and closes the session if the server rejects it.
func (r *timedReceiver) scheduleRecheck(ch session.Channel) {
	loop, stop := ch.Worker().Loop, r.stop
	cancel := loop.AfterRealTime(GracePeriod/4+rand.N(GracePeriod*3/4), func() {
		r.stop, r.rechecking = stop, true
		r.ticket.recheck(func(s auth.Status) {
			loop.Post(func() {
				r.rechecking = false
				switch {
				case r.ticket == nil:
				case s == auth.OK:
					r.ticket.recheck = nil
				case s == auth.Unavailable, s == auth.Limited: // no verdict from the server
					r.scheduleRecheck(ch)
				default:
					session.Revoke(ch, session.ByLogin, wsproto.CodePolicyViolation, "login expired")
				}
			})
		})
	})
	r.stop = func() { stop(); cancel() }
}

// release withdraws the login of an ended session from the other members' caches.
func (r *timedReceiver) release() {
	if r.ticket != nil {
		r.clients.Leave(r.ticket.Key)
		r.ticket = nil
	}
}

// identityOf returns a string that differs for realms with different servers, options, user files or claims to pass on.
func identityOf(c *conf.Realm) string {
	text := c.Name + " " + c.Scheme
	for _, claim := range c.Claims {
		text += fmt.Sprintf(" claim %q", claim)
	}
	for _, m := range c.Modules {
		text += fmt.Sprintf(" %q %q %q", m.Type, m.Success, m.Options) // fmt sorts maps
		if m.Users != nil {
			users := sha256.New()
			for _, name := range slices.Sorted(maps.Keys(m.Users.ByName)) {
				u := m.Users.ByName[name]
				users.Write(fmt.Appendf(nil, "%q %q %q", name, u.Password, u.Roles))
			}
			text += fmt.Sprintf(" %x", users.Sum(nil))
		}
	}
	return text
}
