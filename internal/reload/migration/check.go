package migration

import (
	"cmp"
	"slices"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	wire "github.com/kzfast/kzfast/internal/reload/snapshot/gateway"
	"github.com/kzfast/kzfast/internal/session"
)

// This file judges an open or waiting client as the new configuration would judge the same request from the same peer.

// Check returns why a reload would close c, a session of the route from, or nil if c can stay. It runs on the loop of w.
func (m *Migration) Check(w *session.Worker, c session.Session, from *RetiredRoute) *Cause {
	_, why := m.check(w, c, m.successorOfRetired(from))
	return why
}

// judge returns why c, whose route has the successor s, cannot go on, and the successor whose route is the cause. why is nil
// if c can go on. A reload and its dry run both decide by it.
func (m *Migration) check(w *session.Worker, c session.Session, s *successor) (by *successor, why *Cause) {
	if s.route != nil {
		if why = cmp.Or(m.connectionCloseReason(c, &s.route.Route), closeReason(w, c, s.change, s.continues)); why != nil {
			return s, why
		}
	}
	if by, why = m.checkOtherRoutes(w, c, s); why == nil && s.route == nil {
		return s, &ServiceRemoved
	}
	return by, why
}

// checkOtherRoutes is judge by the other routes whose rules apply to the request of c now, as that of a new service below the
// path of its own. A client that they admit stays with its own service.
func (m *Migration) checkOtherRoutes(w *session.Worker, c session.Session, s *successor) (by *successor, why *Cause) {
	found, owners := m.reassess().RoutesOf(c, s.route)
	for _, to := range append([]*front.Route{found}, owners...) {
		if to == nil || to == s.route {
			continue
		}
		k := otherRoute{s.from, to, to.Balancer != nil && to == found || hasPassedOwner(w, c, to)}
		by = m.successorBy(k, func() *successor { return m.newOtherSuccessor(k) })
		if why = cmp.Or(m.connectionCloseReason(c, &k.to.Route), closeReason(w, c, by.change, true)); why != nil {
			return by, why
		}
	}
	return nil, nil
}

// hasPassedOwner reports whether r has admitted c as one of its owners. An upgrade finds the owners anew, also for a client that
// release 1.5.0 has let in without their login.
func hasPassedOwner(w *session.Worker, c session.Session, r *front.Route) bool {
	isSame := func(o *session.Route) bool { return o.Accept == r.Accept }
	return slices.ContainsFunc(session.OwnersOf(c), isSame) && (r.Guard == nil || w.UserOf(c) != "")
}

func (m *Migration) reassess() accept.Reassessment {
	return accept.Reassessment{Listeners: m.o.Listeners}
}

// A detour leads from a retired route to another one than its successor.
type otherRoute struct {
	from     *RetiredRoute
	to       *front.Route
	isPassed bool // the client has passed that route on the way to its own
}

// newOtherSuccessor returns a successor that only reviews and counts clients.
func (m *Migration) newOtherSuccessor(k otherRoute) *successor {
	before, now := k.from.route.Rules, m.o.Services.RulesOf(k.to)
	now.Type = "" // it takes nobody over
	i := slices.IndexFunc(k.from.all, func(r wire.Route) bool { return r.Accept == k.to.Accept })
	if i >= 0 && k.isPassed {
		before = k.from.all[i].Rules
	}
	s := &successor{route: k.to, endings: make(map[*Cause]*closingRoute)}
	s.setChange(CompareRules(before, now, k.from.realms, m.realms))
	return s
}

// closeReason returns why a conversation cannot go on with the successor of its route, or nil. v is the review of that route;
// continues says whether its service takes over conversations.
func closeReason(w *session.Worker, c session.Session, v *RuleChange, continues bool) *Cause {
	switch {
	case session.IsRequest(c):
		return v.CheckRequest(w.UserOf(c), session.OriginOf(c))
	case v == nil && !continues:
		return &notContinued
	case v == nil:
		return nil
	}
	k := &session.Kept{User: w.UserOf(c), Origin: session.OriginOf(c)}
	if !v.sameType() { // which only works between two messages
		if whole, _ := w.Keep(c, session.Inspection{}); whole != nil {
			k.Paused, k.What = whole.Paused, whole.What
		}
	}
	return v.CheckSession(k)
}

// connectionCloseReason returns nil unless the certificate or the network of the client of c disqualifies it for r.
func (m *Migration) connectionCloseReason(c session.Session, r *session.Route) *Cause {
	if why := certificateCloseReason(c, m.o.Listeners); why != nil {
		return why
	}
	if limits := r.Options.Clients; limits != nil && limits.Denies(m.reassess().AddressOf(c).Addr()) != clientlimit.None {
		return &AddressDenied
	}
	return nil
}

// certificateCloseReason returns nil unless the client of c has shown a certificate that ls do not trust.
func certificateCloseReason(c session.Session, ls *accept.Listeners) *Cause {
	if !ls.VerifiesClients() {
		return nil
	}
	if t := c.Connection(); t != nil && !ls.Trusts(t) {
		return &CertificateUntrusted
	}
	return nil
}
