package gateway

import (
	"cmp"
	"slices"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/session"
)

// This file judges an open or waiting client as the new configuration would judge the same request from the same peer.

// judge returns why c, whose route has the successor s, cannot go on, and the successor whose route is the cause. why is nil
// if c can go on. A reload and its dry run both decide by it.
func (m *migration) judge(w *session.Worker, c session.Session, s *successor) (by *successor, why *closeCause) {
	if s.route != nil {
		if why = cmp.Or(m.connectionCloseReason(c, &s.route.Route), closeReason(w, c, s.review, s.continues)); why != nil {
			return s, why
		}
	}
	if by, why = m.judgeTarget(w, c, s); why == nil && s.route == nil {
		return s, &serviceGone
	}
	return by, why
}

// judgeTarget is judge by the other routes whose rules apply to the request of c now, as that of a new service below the
// path of its own. A client that they admit stays with its own service.
func (m *migration) judgeTarget(w *session.Worker, c session.Session, s *successor) (by *successor, why *closeCause) {
	found, owners := m.reassess().RoutesOf(c, s.route)
	for _, to := range append([]*front.Route{found}, owners...) {
		if to == nil || to == s.route {
			continue
		}
		k := detour{s.from, to, to.Balancer != nil && to == found || hasPassedOwner(w, c, to)}
		by = m.successorBy(k, func() *successor { return m.newDetour(k) })
		if why = cmp.Or(m.connectionCloseReason(c, &k.to.Route), closeReason(w, c, by.review, true)); why != nil {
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

func (m *migration) reassess() accept.Reassessment {
	return accept.Reassessment{Listeners: m.g.listeners}
}

// A detour leads from a retired route to another one than its successor.
type detour struct {
	from     *retiredRoute
	to       *front.Route
	isPassed bool // the client has passed that route on the way to its own
}

// newDetour returns a successor that only reviews and counts clients.
func (m *migration) newDetour(k detour) *successor {
	before, now := k.from.route.Rules, m.g.services.rulesOf(k.to)
	now.Type = "" // it takes nobody over
	i := slices.IndexFunc(k.from.all, func(r keptRoute) bool { return r.Accept == k.to.Accept })
	if i >= 0 && k.isPassed {
		before = k.from.all[i].Rules
	}
	s := &successor{route: k.to, endings: make(map[*closeCause]*ending)}
	s.setReview(newReview(before, now, k.from.realms, m.realms))
	return s
}

// closeReason returns why a conversation cannot go on with the successor of its route, or nil. v is the review of that route;
// continues says whether its service takes over conversations.
func closeReason(w *session.Worker, c session.Session, v *review, continues bool) *closeCause {
	switch {
	case session.IsRequest(c):
		return v.ofRequest(w.UserOf(c), session.OriginOf(c))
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
	return v.of(k)
}

// connectionCloseReason returns nil unless the certificate or the network of the client of c disqualifies it for r.
func (m *migration) connectionCloseReason(c session.Session, r *session.Route) *closeCause {
	if why := certificateCloseReason(c, m.g.listeners); why != nil {
		return why
	}
	if limits := r.Options.Clients; limits != nil && limits.Denies(m.reassess().AddressOf(c).Addr()) != clientlimit.None {
		return &addressDenied
	}
	return nil
}

// certificateCloseReason returns nil unless the client of c has shown a certificate that ls do not trust.
func certificateCloseReason(c session.Session, ls *accept.Listeners) *closeCause {
	if !ls.VerifiesClients() {
		return nil
	}
	if t := c.Connection(); t != nil && !ls.Trusts(t) {
		return &certificateWithdrawn
	}
	return nil
}
