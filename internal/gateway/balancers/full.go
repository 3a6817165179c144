package balancers

import (
	"net/http"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/accept"
)

// serveOrRefuse answers a client that cannot be redirected, at a member that has no room for the two connections of a tunnel.
//
// The member advertises that it is full as soon as its last place is taken, possibly by this very client, and for a second
// afterwards. Only the count of connections can tell whether the client fits.
func (b *balancer) serveOrRefuse(q *balance.Query, sq *front.Query, a *front.Answer, now time.Time) {
	a.Location, a.SetCookie, a.Action, a.NoneStatus = a.Location[:0], a.SetCookie[:0], front.ActionNone, http.StatusServiceUnavailable
	t, route := b.ownTarget(q, sq)
	if t == nil {
		b.refuse(sq, front.NoRoom, http.StatusServiceUnavailable)
		return
	}
	a.Action, a.Local = front.ActionServe, route
	if !sq.Admitted { // otherwise it was counted before it had to wait
		b.count(q, t, sq.Client, a.Action)
	}
	b.remember(q, t, sq.Client, a, now)
}

// ownTarget returns the service of this member that can take the client without another connection, or nil.
func (b *balancer) ownTarget(q *balance.Query, sq *front.Query) (*balance.Target, *front.Route) {
	if b.all.OverLimit() {
		return nil, nil
	}
	t, ok := b.all.Table.PickOwn(q)
	if !ok {
		return nil, nil
	}
	route := b.all.RouteOf[t.URI]
	if route == nil || route.Site != nil || !b.mayServe(route, b.verified || accept.CertificateOn(sq.Transport) != nil) {
		return nil, nil
	}
	return t, route
}
