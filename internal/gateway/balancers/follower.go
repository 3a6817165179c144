package balancers

import (
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/accept"
)

// mayKeep reports whether this member may serve a client whose redirect is optional, which saves the client a
// second connection and TLS handshake. KAAZING's clients, and all clients under a configured mode or policy, are
// redirected even to the member that they have reached.
func (b *balancer) mayKeep(q *balance.Query, sq *front.Query) bool {
	return b.mode == conf.RedirectOrRelay && b.policy == balance.Auto && b.class == balance.WS && sq.Client == front.ClientPlain &&
		q.Secure == sq.Secure && // otherwise the redirect changes the scheme
		front.Follows(sq.Request) && front.IsRedirectOptional(sq.Request) && !b.all.Full()
}

// preferLocal makes q choose this member for a client that it may keep in a storm. Affinity to a living member still holds.
func (b *balancer) preferLocal(q *balance.Query) {
	if b.all.Table.IsStorm(time.Now()) {
		q.Policy = balance.Local
	}
}

// keepLocal turns the redirect in a into serving the client, if t is a service of this member that accepts it.
func (b *balancer) keepLocal(t *balance.Target, sq *front.Query, a *front.Answer) {
	r := b.all.RouteOf[t.URI]
	if t.Local && r != nil && r.Site == nil && b.mayServe(r, b.verified || accept.CertificateOn(sq.Transport) != nil) {
		a.Action, a.Local = front.ActionServe, r
	}
}
