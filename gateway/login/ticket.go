package login

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/kzfast/kzfast/auth"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/front"
	"github.com/kzfast/kzfast/gateway/admitted"
	"github.com/kzfast/kzfast/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A ticket is a login that a server has admitted: the other members know of it while its conversation lasts. It is
// the Ticket of a [front.Login].
type ticket struct {
	admitted.Login
	ask func(answer func(auth.Status)) // whether the server still admits it; nil if that was asked
}

// shown is all on which an answer of the realm's servers hangs.
func (g *guard) shown(client auth.Client, authorization []byte) [][]byte {
	shown := [][]byte{[]byte(g.realm.identity), authorization}
	if client.Chain != nil {
		shown = append(shown, client.Chain[0].Raw)
	}
	for _, role := range g.roles {
		shown = append(shown, []byte(role))
	}
	return shown
}

// note gives l the ticket by which others know it.
func (g *guard) note(l front.Login, client auth.Client, authorization []byte) front.Login {
	if l.Status != 0 || g.clients == nil {
		return l
	}
	ends := l.Expires
	if g.Timeout > 0 && (ends.IsZero() || time.Until(ends) > g.Timeout) {
		ends = time.Now().Add(g.Timeout)
	}
	l.Ticket = &ticket{Login: admitted.Login{Key: g.clients.KeyOf(g.shown(client, authorization)...), User: l.Principal, Roles: l.Roles, Ends: ends}}
	return l
}

// believe admits a client whose member was lost a moment ago. Its login server is asked later, when it has time.
func (g *guard) believe(client auth.Client, authorization []byte) (l front.Login, ok bool) {
	known := g.clients.Believe(func() [][]byte { return g.shown(client, authorization) })
	if known == nil {
		return l, false
	}
	authorization = bytes.Clone(authorization)
	ask := func(answer func(auth.Status)) {
		g.realm.logins.Go(func() { answer(g.realm.check(client, authorization, g.roles).Status) })
	}
	return front.Login{Principal: known.User, Roles: known.Roles, Expires: known.Ends, Ticket: &ticket{*known, ask}}, true
}

// hold has the others know of a login until the conversation of r ends.
func (r *timedReceiver) hold(ch session.Channel, t *ticket, clients *admitted.Clients) {
	r.ticket, r.clients = t, clients
	clients.Enter(&t.Login)
	if t.ask != nil {
		r.askLater(ch)
	}
}

// askLater ends the conversation unless the server admits its user, who was let in without a question.
func (r *timedReceiver) askLater(ch session.Channel) {
	loop, stop := ch.Worker().Loop, r.stop
	later := loop.After(admitted.BelievedFor/4+rand.N(admitted.BelievedFor*3/4), func() {
		r.stop = stop
		r.ticket.ask(func(s auth.Status) {
			loop.Post(func() {
				switch {
				case r.ticket == nil || s == auth.OK:
				case s == auth.Unavailable, s == auth.Limited: // the server has not been heard
					r.askLater(ch)
				default:
					session.Because(ch, session.ByLogin)
					ch.Close(wsproto.CodePolicyViolation, "login expired")
				}
			})
		})
	})
	r.stop = func() { stop(); later() }
}

// release is for a conversation that has ended.
func (r *timedReceiver) release() {
	if r.ticket != nil {
		r.clients.Leave(r.ticket.Key)
		r.ticket = nil
	}
}

// identityOf tells realms apart that ask others, or ask otherwise.
func identityOf(c *conf.Realm) string {
	text := c.Name + " " + c.Scheme
	for _, m := range c.Modules {
		text += fmt.Sprintf(" %q %q %q", m.Type, m.Success, m.Options) // maps in order
	}
	return text
}
