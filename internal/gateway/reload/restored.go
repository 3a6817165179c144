package reload

import (
	"slices"

	"github.com/kzfast/kzfast/internal/front"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// RestoredRoutes assigns the sessions of a snapshot to the routes of the new process. A snapshot names a route by its
// number, which is negative if an earlier reload has removed the route.
type RestoredRoutes struct {
	migration  *Migration
	successors []*successor
}

// RestoreRoutes matches each route that the old process has saved in s to the route that replaces it after a binary
// upgrade.
func (m *Migration) RestoreRoutes(s *wire.State) *RestoredRoutes {
	m.o.Services.ClearRateLimits(s.Routes)
	list, realms := make([]*successor, len(s.Routes)), RealmsOf(m.o.Config)
	serviceOf := m.o.Traffic.ServiceOf
	for i, from := range RetiredRoutes(s.Routes, s.Realms) {
		list[i] = newSuccessor(m.o.Services, from, realms)
		if now := list[i].route; now != nil {
			for _, e := range list[i].closingRoutes {
				serviceOf[&e.Route.Route] = serviceOf[&now.Route]
			}
		}
	}
	return &RestoredRoutes{m, list}
}

// ForSession returns the route on which to restore the saved session k after a binary upgrade. If the new configuration
// rejects k, the result is a stand-in route that closes the session at once.
func (r *RestoredRoutes) ForSession(k *session.Snapshot) *front.Route {
	if k.Route < 0 {
		return removedRoute
	}
	return r.successors[k.Route].assignRoute(k)
}

// ForCounters returns the route that takes over the traffic counters of the old route with that number, or nil.
func (r *RestoredRoutes) ForCounters(number int) *session.Route {
	if number < 0 {
		return nil
	}
	return r.successors[number].routeForCounters()
}

// CountClosed logs the clients that the new configuration has closed, adds them to closed by reason, and returns their
// number.
func (r *RestoredRoutes) CountClosed(closed map[string]int) int {
	return countClosedClients(r.migration.o.Log, slices.Concat(r.successors, r.migration.usedSuccessors()), closed)
}

// CloseRejected closes the restored sessions of w that are rejected for their certificate, their address or the rules
// of another route. ForSession cannot check those, as it has no connection yet. It must run before any of the sessions
// does.
func (r *RestoredRoutes) CloseRejected(w *front.Worker) {
	m := r.migration
	successors := make(map[*session.Route]*successor)
	for _, s := range r.successors {
		if s.route != nil {
			successors[&s.route.Route] = s
		}
	}
	for c := range w.All() {
		s := successors[w.RouteOf(c)]
		if about, open := w.About(c); s == nil || !open || about.Fenced {
			continue
		}
		by, why := s, m.connectionCloseReason(c, &s.route.Route)
		if why == nil {
			by, why = m.checkOtherRoutes(w.Worker, c, s)
		}
		if why != nil {
			by.countClosed(why)
			m.withdraw(c, &by.route.Route, why)
		}
	}
}

// A closingService closes every session that it is given. It stands in for the real service when a restored session is
// rejected.
type closingService struct {
	Cause
	from session.Service // from is the real service, or nil if that cannot take the session over.
}

// Open implements [session.Service]. It closes a client whose handshake completes after the upgrade.
func (p closingService) Open(ch session.Channel, _ *session.Request) session.Receiver {
	ch.Close(p.Code, p.Reason)
	return nil
}

// Continue restores a rejected session from its saved state after a binary upgrade, and closes it. The real service
// restores it first, so that its backend connection is closed cleanly too.
func (p closingService) Continue(ch session.Channel, saved any, pass session.Passage) (recv session.Receiver) {
	if s, ok := p.from.(session.Continuer); ok {
		recv = s.Continue(ch, saved, pass)
	} else if ch.Kind() == session.KindBytes { // Its stream may have been cut anywhere, which only a reset shows.
		ch.Close(wsproto.CodeAbnormal, "")
	}
	if p.from != nil {
		session.Because(ch, session.ByLogin)
	}
	if recv != nil {
		if pair := recv.Pair(); pair != nil && pair.ByteStream() != nil {
			pair.ByteStream().Cut(p.Code, p.Reason)
		}
		session.DiscardBuffered(recv)
	}
	ch.Close(p.Code, p.Reason)
	return recv
}

// CloseCause returns the close code and reason for a relayed connection, which never passes through Open or Continue.
func (p closingService) CloseCause() (wsproto.Code, string) { return p.Code, p.Reason }

// removedRoute closes the restored sessions whose route an earlier reload had removed.
var removedRoute = &front.Route{Route: session.Route{Service: closingService{Cause: ServiceRemoved}}}
