package reload

import (
	"cmp"
	"slices"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// This file checks clients that are already connected against the access rules of a new configuration, as if they
// connected again.

// Check returns why a reload would close c, a session of the route from, or nil if c can stay. It runs on the loop of
// w.
func (m *Migration) Check(w *session.Worker, c session.Session, from *RetiredRoute) *Cause {
	_, why := m.check(w, c, m.successorOfRetired(from))
	return why
}

// check returns why the new configuration closes c, or nil if c can stay. s describes the route that replaces c's
// route. by describes the route that rejects c, which may be another one that also matches its request.
func (m *Migration) check(w *session.Worker, c session.Session, s *successor) (by *successor, why *Cause) {
	if s.route != nil {
		why = cmp.Or(m.connectionCloseReason(c, &s.route.Route), closeReason(w, c, s.change, s.continues))
		if why != nil {
			return s, why
		}
	}
	by, why = m.checkOtherRoutes(w, c, s)
	if why == nil && s.route == nil {
		return s, &ServiceRemoved
	}
	return by, why
}

// checkOtherRoutes checks c against every other route whose rules now apply to its request, such as that of a new
// service with a longer path. If those routes admit the client, it stays with its own service.
func (m *Migration) checkOtherRoutes(w *session.Worker, c session.Session, s *successor) (by *successor, why *Cause) {
	if by, why = m.checkRelay(c, s); why != nil {
		return by, why
	}
	found, owners := m.reassess().RoutesOf(c, s.route)
	for _, to := range append([]*front.Route{found}, owners...) {
		if to == nil || to == s.route {
			continue
		}
		cameByBalancer := to.Balancer != nil && to == found
		k := otherRoute{s.from, to, cameByBalancer || hasPassedOwner(w, c, to)}
		by = m.successorBy(k, func() *successor { return m.newOtherSuccessor(k) })
		why = cmp.Or(m.connectionCloseReason(c, &k.to.Route), closeReason(w, c, by.change, true))
		if why != nil {
			return by, why
		}
	}
	return nil, nil
}

// checkRelay checks a client that a balancer relays against the networks of the services behind it. Without a cluster
// key, the member that serves the client does not know its address.
func (m *Migration) checkRelay(c session.Session, s *successor) (by *successor, why *Cause) {
	if cluster := m.o.Config.Cluster; cluster != nil && len(cluster.Keys) > 0 {
		return nil, nil
	}
	for _, to := range s.balanced {
		if why = m.connectionCloseReason(c, &to.Route); why != nil {
			k := otherRoute{s.from, to, true}
			return m.successorBy(k, func() *successor { return m.newOtherSuccessor(k) }), why
		}
	}
	return nil, nil
}

// hasPassedOwner reports whether c already passed the rules of r when it connected, although another route serves it.
// That happens if a backend might interpret its path as one of r. If r requires a login, c must also be logged in.
func hasPassedOwner(w *session.Worker, c session.Session, r *front.Route) bool {
	isSame := func(o *session.Route) bool { return o.Accept == r.Accept }
	if !slices.ContainsFunc(session.OwnersOf(c), isSame) {
		return false
	}
	return r.Authenticator == nil || w.UserOf(c) != ""
}

func (m *Migration) reassess() accept.Reassessment {
	return accept.Reassessment{Listeners: m.o.Listeners}
}

// An otherRoute is a cache key for a comparison of access rules. from is a route of the old configuration. to is a new
// route that does not replace it, but also matches the requests of some of its clients.
type otherRoute struct {
	from     *RetiredRoute
	to       *front.Route
	isPassed bool // isPassed is set if the client had to pass the rules of that other route when it connected.
}

// newOtherSuccessor compares the rules under which clients of k.from were admitted with the rules of k.to. The result
// serves only to reject and count clients: no session moves to k.to.
func (m *Migration) newOtherSuccessor(k otherRoute) *successor {
	before, now := k.from.route.Rules, m.o.Services.RulesOf(k.to)
	now.Type = "" // The service type does not matter, since no session moves there.
	i := slices.IndexFunc(k.from.all, func(r wire.Route) bool { return r.Accept == k.to.Accept })
	if i >= 0 && k.isPassed {
		before = k.from.all[i].Rules
	}
	s := &successor{route: k.to, closingRoutes: make(map[*Cause]*closingRoute)}
	s.setChange(CompareRules(before, now, k.from.realms, m.realms))
	return s
}

// closeReason returns why a session cannot move to its new route, or nil. v is the change of the route's rules, and
// continues says whether the new service can take over sessions.
func closeReason(w *session.Worker, c session.Session, v *RuleChange, continues bool) *Cause {
	switch {
	case session.IsRequest(c):
		return v.CheckRequest(w.UserOf(c), session.OriginOf(c))
	case v == nil && !continues:
		return &notContinued
	case v == nil:
		return nil
	}
	k := &session.Snapshot{User: w.UserOf(c), Origin: session.OriginOf(c)}
	if !v.sameType() { // A session can change its service type only between two messages.
		if whole, _ := w.Snapshot(c, session.Inspection{}); whole != nil {
			k.Paused, k.What = whole.Paused, whole.What
		}
	}
	return v.CheckSession(k)
}

// connectionCloseReason returns a cause if r rejects the client's certificate or IP address, and otherwise nil.
func (m *Migration) connectionCloseReason(c session.Session, r *session.Route) *Cause {
	if why := certificateCloseReason(c, r, m.o.Listeners); why != nil {
		return why
	}
	if limits := r.Options.Clients; limits != nil && limits.Denies(m.reassess().AddressOf(c).Addr()) != clientlimit.None {
		return &AddressDenied
	}
	return nil
}

// certificateCloseReason returns a cause if the listeners do not trust the client's certificate at r, and otherwise nil.
func certificateCloseReason(c session.Session, r *session.Route, ls *accept.Listeners) *Cause {
	if !ls.VerifiesClients() {
		return nil
	}
	if t := c.Connection(); t != nil && !ls.Trusts(r, t) {
		return &CertificateUntrusted
	}
	return nil
}
