// Package balancers answers the clients of balancer services: it sends each to a member, or serves him here.
package balancers

import (
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/registry"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/listeners/refusals"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// Options say what balancers need of the gateway.
type Options struct {
	Config   *conf.Config
	Log      *slog.Logger
	Member   string
	Table    *balance.Directory
	Scope    *registry.Scope
	Dial     *backends.Dialer
	Logins   *login.Logins
	Vouchers login.Vouchers
	Refusals *refusals.Counter
	RouteOf  map[string]*front.Route // by canonical accept URI
	Full     func() bool             // there is no room for a tunnel
	// OverLimit reports that there are too many connections, counting that of the client who asks.
	OverLimit func() bool
	// Newcomers are the members that came less than young ago.
	Newcomers func(young time.Duration) []string
	Refused   func() map[string][]api.Target // targets that other members may not offer, by balancer URI
	Health    func(*front.Route) string      // of this member's service behind a route; "" when it does well
}

// Balancers are those of one member.
type Balancers struct {
	Options
	Relays  *backends.Relays             // set when the listeners are planned
	cookies map[string]*balance.Affinity // by service name
	bound   map[string]*balance.Affinity // the same by balancer URI
	list    []*balancer
	known   time.Duration // after which a member knows the places in feeds; 0: nobody comes back to one
}

// A balancer answers for one accept URI of a balancer service. It is
// immutable but for what it counts.
type balancer struct {
	all      *Balancers
	Route    *front.Route
	uri      string // canonical, the key of the table
	at       conf.Pos
	conf     *conf.BalancerProperties
	class    balance.Class
	mode     conf.BalancerMode
	policy   balance.Policy
	affinity balance.AffinityMode
	cookies  *balance.Affinity // nil without affinity
	form     balance.Form
	keep     bool
	secure   conf.Override
	none     int
	unserved bool // this member has nothing behind it that is built here
	verified bool // clients have to show a certificate

	// networks has the allow and deny lists of this member's services behind the balancer. It is empty with a cluster
	// key, which lets the serving member see the address of a relayed client.
	networks []clientlimit.Networks

	*counts
}

// counts are the part of a balancer that outlasts reloads.
type counts struct {
	complained atomic.Int64     // Unix seconds of the last complaint
	sentOn     atomic.Uint64    // clients that another member serves
	noTarget   [2]atomic.Uint64 // clients for whom there was none: without TLS, with it
	sticky     [balance.NumStickys]atomic.Uint64
}

// NewBalancer makes the balancer of one accept of a service.
func (l *Balancers) NewBalancer(r *front.Route, s *conf.Service, a *conf.Accept) front.Balancer {
	p := s.Balancer
	b := &balancer{
		counts: registry.Lookup[counts](l.Scope, r.State), Route: r,
		all: l, uri: a.URI.String(), at: a.Pos, conf: p, class: balance.ClassOf(a.URI.Scheme), mode: p.Mode,
		policy: p.Policy, affinity: p.Affinity, cookies: l.cookies[s.Name],
		unserved: a.Unserved, form: p.Location, keep: p.KeepQuery, secure: p.Secure, none: p.None, verified: verified(s, a),
	}
	if p.Affinity == balance.ByFreeCookie && l.keepsSessions(a.URI) {
		b.affinity = balance.ByCookie
	}
	for _, behind := range l.Config.BalancedBy(a.URI) {
		if c := behind.AcceptOptions.Clients; l.Vouchers == nil && len(c.Allow)+len(c.Deny) > 0 {
			b.networks = append(b.networks, clientlimit.NewNetworks(c.Allow, c.Deny))
		}
	}
	l.list = append(l.list, b)
	return b
}

// keepsSessions reports whether clients of a balancer may have to come back to their member: a
// back end of theirs is on its host, and may know them.
func (l *Balancers) keepsSessions(uri conf.URI) bool {
	return slices.ContainsFunc(l.Config.BalancedBy(uri), func(s *conf.Service) bool {
		return s.Type != "broadcast" && slices.ContainsFunc(s.Connects, func(u conf.URI) bool { return ownHost(u) || s.SocketOf(u) != "" })
	})
}

// ownHost reports whether an address is on this host. One that is a name, other than localhost, is not
// looked up: it stands for the same host on each member.
func ownHost(u conf.URI) bool {
	ip, isAddress := u.Addr()
	if !isAddress {
		return u.Host == "localhost"
	}
	if ip.IsLoopback() {
		return true
	}
	return slices.ContainsFunc(members.HostAddresses(), func(own netip.Addr) bool { return own.Unmap().WithZone("") == ip.Unmap().WithZone("") })
}

// verified reports whether each client of an accept has shown a certificate.
func verified(s *conf.Service, a *conf.Accept) bool {
	return a.TLS && s.AcceptOptions.TLS.RequiresCertificate()
}

var kinds = map[front.ClientKind]balance.Kind{
	front.ClientPlain: balance.KindP, front.ClientDirective: balance.KindL,
	front.ClientInner: balance.KindP, front.ClientEmulated: balance.KindE, front.ClientHTTP: balance.KindH, front.ClientEvents: balance.KindH,
}
