package login

import (
	"github.com/kzfast/kzfast/internal/auth"
	"github.com/kzfast/kzfast/internal/front"
)

// Preview is a dry run of Check for a client without a certificate, and changes no counters or limits. now is false if
// the result cannot be known without asking an authentication server.
func (g *guard) Preview(client front.Client, authorization []byte) (l front.Login, now bool) {
	realm := g.realm.Realm
	realm.ReadOnly = true
	res := realm.Check(g.realm.atOnce, auth.Client{Addr: front.ClientOf(client.RemoteAddr())}, authorization, g.roles)
	return g.uncounted().decide(res, false), res.Status != auth.Later
}

// Assume is like Preview, for a client that is assumed to have logged in as user with the given roles.
func (g *guard) Assume(user string, roles []string) front.Login {
	return g.uncounted().decide(g.realm.Assume(user, roles, g.roles), false)
}

func (g *guard) uncounted() *guard {
	c := *g
	c.lacking = nil
	return &c
}
