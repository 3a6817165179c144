package gateway

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/drain"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/service/broadcast"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A serviceState is the part of a service that outlasts reloads. It is also the key of the service's other objects in
// the registry, so these follow a service that is renamed: see [reload.FormerNames].
type serviceState struct {
	halted    atomic.Bool // An operator has stopped the service.
	withdrawn atomic.Bool // The service is not advertised and takes no clients, because it is halted or its backends are down.
	presence  presence
	feed      members.Feed
	failures  upstream.Failures
	recorder  atomic.Pointer[outcomes.Recorder] // recorder is nil until the service is balanced, since it takes 1 kB.

	failedBefore [3]atomic.Uint64 // failedBefore counts the 502, 503 and 504 responses before the last binary upgrade.

	pendingUp atomic.Pointer[bool] // pendingUp is the argument of a backendsChanged call that waits for the lock.
}

// backendsChanged reevaluates whether services are withdrawn, after their last backend has gone down or the first has
// come back up. Thousands of services may share a backend, so the caller that gets the lock also applies the changes of
// all callers that are still waiting for the lock.
func (s *shared) backendsChanged(up bool, states ...*serviceState) {
	for _, state := range states {
		state.pendingUp.Store(&up)
	}
	s.availability.Lock()
	defer s.availability.Unlock()
	if !slices.ContainsFunc(states, func(state *serviceState) bool { return state.pendingUp.Load() != nil }) {
		return
	}
	l := s.current.Load().services
	var changed []*service
	for _, v := range l.list {
		if v.pendingUp.Load() != nil {
			l.log.Warn("back end changed", "service", v.conf.Name, "up", *v.pendingUp.Swap(nil))
			changed = append(changed, v)
		}
	}
	for _, state := range states {
		state.pendingUp.CompareAndSwap(&up, nil) // Clear the pending change if the loop above did not find the service.
	}
	l.reconsider(byUpstream, changed...)
}

// reconsider withdraws each listed service that is halted or has no backend, and restores the others. It notifies the
// other members once, before any accept URI is closed. l.availability must be held.
func (l *services) reconsider(why cause, list ...*service) {
	var changed []*service
	for _, s := range list {
		down := s.halted.Load() || s.lacksBackends()
		if down == s.withdrawn.Load() {
			continue
		}
		if !down {
			s.unbind(false)
			l.listeners.ListenAgain(s.routes)
		}
		s.withdrawn.Store(down)
		s.updatePresence(why)
		changed = append(changed, s)
	}
	if len(changed) > 0 {
		l.members.Own.Republish()
	}
	for _, s := range changed {
		state := "bound"
		if s.withdrawn.Load() {
			state = "unbound"
			s.unbind(true)
			l.listeners.Shut(s.routes)
		}
		l.report.Bound(l.members.ID, s.conf, state)
	}
}

// reconsiderAll reevaluates which services are withdrawn after a reload, which may have given them new backends.
func (l *services) reconsiderAll() {
	l.availability.Lock()
	defer l.availability.Unlock()
	l.reconsider(byUpstream, l.list...)
}

// lacksBackends reports whether all backends are down, and the service is configured to withdraw in that case.
func (s *service) lacksBackends() bool {
	return recoveryInterval(s.conf) > 0 && s.pool().Unavailable()
}

// lacksFeed reports whether the service is a broadcast whose sources are all down.
func (s *service) lacksFeed() bool {
	b, ok := s.run.(*broadcast.Service)
	return ok && !b.HasFeed()
}

// feedMoveRate is how many clients a second are asked to move to a member that has their feed.
const feedMoveRate = 1000

// sampleFeeds moves the clients of each broadcast service that has lost its feed to members that still have it; see
// [members.Feed].
func (l *services) sampleFeeds() {
	changed, yielding := false, make(map[*session.Route]bool)
	for _, s := range l.list {
		var redialDelay time.Duration
		if b := s.conf.Broadcast; b != nil {
			redialDelay = b.ReconnectDelay
		}
		lost := len(s.conf.Balances) > 0 && s.lacksFeed()
		changed = s.feed.Sample(lost, lost && l.members.OthersHaveFeed(s.conf.Balances), redialDelay) || changed
		if s.feed.Yields() {
			for _, r := range s.routes {
				yielding[&r.Route] = true
			}
		}
	}
	if changed {
		l.members.Own.Republish()
	} else if len(yielding) > 0 { // Move clients only on a later sample, when the other members' balancers have seen the change.
		session.MoveMatching(l.traffic.Sessions, feedMoveRate, func(c session.Session) bool {
			about, _ := c.Worker().About(c)
			return about.Balanced && yielding[about.Route]
		})
	}
}

// blameFeedPaths rewords the alarms in list about a feed that other members still receive, to point at this member's
// network. It returns list.
func (l *services) blameFeedPaths(list []api.Trouble) []api.Trouble {
	for i, t := range list {
		if s := l.byName[t.About]; t.Name == "back_end_down" && s != nil && s.feed.Yields() {
			list[i].Text += "; other members have the feed, and take new clients"
			list[i].Remedy = "check the routes and firewalls between " + l.members.ID + " and the backend"
		}
	}
	return list
}

// hasBackends returns an error if a running service has no healthy backend. It also starts health checks, because a
// member that its load balancer avoids gets no client that would reveal a backend's recovery.
func (l *services) hasBackends() (err error) {
	for _, s := range l.list {
		if s.monitorHealth(); err == nil && !s.halted.Load() && (!s.isHealthy() || s.lacksFeed()) {
			err = fmt.Errorf("service %q has no healthy backend", s.conf.Name)
		}
	}
	return err
}

// halt stops the named service on an operator's command, or restarts it if halted is false.
func (l *services) halt(name string, halted bool) error {
	s := l.byName[name]
	if s == nil {
		return fmt.Errorf("no service %q is running here", name)
	}
	l.availability.Lock()
	was := s.halted.Swap(halted)
	l.reconsider(byAdmin, s)
	l.availability.Unlock()
	if was == halted {
		return fmt.Errorf("service %q is already %s", name, map[bool]string{true: "stopped", false: "started"}[halted])
	}
	l.log.Info("service changed", "service", name, "stopped", halted)
	if halted {
		l.closeSessions(s)
	}
	return nil
}

// refuseNew sets whether all routes refuse new sessions, as in a drain.
func (s *shared) refuseNew(refuse bool) {
	s.availability.Lock()
	defer s.availability.Unlock()
	s.refusing = refuse
	l := s.current.Load().services
	l.markRoutes()
	for _, v := range l.list {
		v.updatePresence(byDrain)
	}
}

// drainTarget implements [drain.Target].
type drainTarget struct{ *shared }

func (t drainTarget) Running() drain.Generation {
	g := t.running()
	return drain.Generation{Config: g.cfg, Members: g.members, Tunnels: g.tunnels, Listeners: g.listeners, Relayed: g.relayed}
}

func (t drainTarget) Workers() []*session.Worker { return t.workers() }
func (t drainTarget) OpenSessions() int          { return t.running().Sessions() }
func (t drainTarget) SetRefusing(refuse bool)    { t.refuseNew(refuse) }

func (t drainTarget) SetClosedPorts(set accept.PortSet) { t.setClosedPorts(set) }
func (t drainTarget) ClosedPorts() accept.PortSet       { return accept.PortSet(t.closedPorts.Load()) }

func (t drainTarget) IsRefusing() bool {
	t.availability.Lock()
	defer t.availability.Unlock()
	return t.refusing
}

func (t drainTarget) SetLeaving(leaving bool) {
	for _, w := range t.workers() {
		w.DrainBegun.Store(leaving)
	}
}

// setClosedPorts closes a set of the ports to which clients connect, for a drain, and reopens the others.
func (s *shared) setClosedPorts(set accept.PortSet) {
	s.availability.Lock()
	defer s.availability.Unlock()
	s.closedPorts.Store(uint32(set))
	g := s.current.Load()
	g.services.markRoutes()
	accept.ClientPorts{Listeners: g.listeners}.Apply()
}

// markRoutes updates the flags that close each route for a withdrawn service or a drain. l.availability must be held.
func (l *services) markRoutes() {
	accept.ClientPorts{Listeners: l.listeners}.SetClosed(accept.PortSet(l.closedPorts.Load()))
	for _, s := range l.list {
		s.unbind(s.withdrawn.Load())
		for _, r := range s.routes {
			r.Draining.Store(l.refusing)
		}
	}
}

// snapshotHalted returns the names of the services that an operator has stopped, to be saved across a binary upgrade.
func (l *services) snapshotHalted() (names []string) {
	for _, s := range l.list {
		if s.halted.Load() {
			names = append(names, s.conf.Name)
		}
	}
	return names
}

// restoreHalted stops the named services again after a binary upgrade. It must run before the listeners open.
func (l *services) restoreHalted(names []string) {
	for _, name := range names {
		if s := l.byPreviousName(name); s != nil {
			s.halted.Store(true)
			s.withdrawn.Store(true)
			s.unbind(true)
		}
	}
}
