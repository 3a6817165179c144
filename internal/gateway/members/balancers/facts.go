package balancers

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// facts collects what [decide] needs to know about the client, the service and this member.
func (b *balancer) facts(sq *front.Query, now time.Time) facts {
	r, secure := sq.Request, b.secure.Or(sq.Secure)
	prefs := front.ParseRedirectPreferences(r)
	f := facts{
		query: balance.Query{Balancer: b.uri, Secure: secure, Class: b.class, Policy: b.policy, Affinity: b.affinity, Avoid: sq.Avoid},
		kind:  sq.Client, follows: prefs.Follows, relayed: front.IsRelayed(r), mode: b.mode, policy: b.policy, storm: b.all.Table.IsReconnectStorm(now),
		innerLogin: b.Route.Authenticator != nil && r.HasToken("Sec-WebSocket-Protocol", wsx.Subprotocol),
	}
	isHTTP := b.class == balance.HTTP
	f.query.IsPlain = sq.Client == front.ClientHTTP
	// A balancer for HTTP handlers redirects every upgrade, even that of a browser, which will not follow the redirect.
	mayNotFollow := sq.Client == front.ClientEmulated || (sq.Client == front.ClientPlain && !f.follows)
	f.query.MayNotArrive = f.query.IsPlain || (isHTTP && mayNotFollow)
	f.query.IsMoving = prefs.IsMoving
	f.canRetry = f.query.IsMoving && b.policy == balance.Local
	f.optional = f.follows && sq.Client == front.ClientPlain && b.class == balance.WS && secure == sq.Secure && prefs.IsOptional
	// Checking whether the member is full reads every loop's counters, so skip it if the client is redirected anyway.
	if redirects, _ := f.redirects(); !redirects || f.optional {
		f.full = b.all.Full()
		f.overLimit = f.full && b.all.OverLimit()
	}
	f.surplus = f.canRetry && b.all.Table.DefersMove(&f.query)
	if b.all.known != 0 && front.HasLastEventID(r) {
		f.newcomers = b.all.Newcomers(b.all.known)
	}
	if b.cookies != nil {
		r.Each("Cookie", func(v []byte) bool {
			b.cookies.Read(&f.query.Cookie, v, secure, now)
			return true
		})
	}
	if b.all.Table.NeedsAddress(&f.query) {
		f.query.Client = sq.Transport.RemoteAddr().Addr()
	}
	return f
}

// A clientTable implements [table] for one client, on top of the cluster's table of targets.
type clientTable struct {
	*balancer
	client front.Client
}

func found(t *balance.Target, _ bool) *balance.Target { return t }

func (c clientTable) pickForConnected(q balance.Query) *balance.Target {
	return found(c.all.Table.PickNear(&q))
}
func (c clientTable) pickLocal(q balance.Query) *balance.Target {
	return found(c.all.Table.PickLocal(&q))
}
func (c clientTable) pick(q balance.Query) *balance.Target { return found(c.all.Table.Pick(&q)) }

func (c clientTable) clientID() balance.Visitor {
	return balance.VisitorAt(c.client.RemoteAddr().Addr())
}

// canServe reports whether the client can be served at t without a relay: t is a local service other than an HTTP
// handler, and the client has a certificate if t requires one.
func (c clientTable) canServe(t *balance.Target) bool {
	r := c.all.RouteOf[t.URI]
	if !t.Local || r == nil || r.Handler != nil {
		return false
	}
	at := c.all.Refusals.ByRoute[r]
	return c.verified || !verified(at.Service, at.Accept) || accept.CertificateOn(c.client) != nil
}

// relayAddress returns the address of t, and reports whether the client can be relayed there.
func (c clientTable) relayAddress(t *balance.Target) (netip.AddrPort, bool) {
	// Of the local targets, only an HTTP handler is reached by a relay, because it needs its own host and path.
	if r := c.all.RouteOf[t.URI]; t.Local && (r == nil || r.Handler == nil) {
		return netip.AddrPort{}, false
	}
	// Without a cluster key, the relay cannot vouch for the client's certificate to another member.
	losesLogin := c.all.Vouchers == nil && accept.CertificateOn(c.client) != nil && c.all.Logins.Certificates()
	addr, ok := c.all.Dial.Address(t.Host, t.Port)
	return addr, ok && !losesLogin && (t.Local || !c.isDenied()) && c.all.Relays.Reach(t)
}

// isDenied reports whether a service behind the balancer denies the client's address. Such a client is not relayed to a
// member that would see another address. It stays here instead, where that service refuses it.
func (c clientTable) isDenied() bool {
	return slices.ContainsFunc(c.networks, func(n clientlimit.Networks) bool {
		return n.Denies(c.client.RemoteAddr().Addr()) != clientlimit.None
	})
}
