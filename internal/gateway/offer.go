package gateway

import (
	"slices"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/conf"
)

// offer is what the services offer in a state of the member; off are targets to which balancers send no clients.
func (l *services) offer(state balance.State, off map[[2]string]bool) *balance.Advert {
	a := &balance.Advert{State: state, Name: l.members.ID}
	if c := l.cfg.Cluster; c != nil && c.MemberName != "" {
		a.Name = c.MemberName // stable over restarts; affinity cookies are bound to it
	}
	if l.acme != nil {
		a.Challenges = l.acme.State()
	}
	a.Management, a.Meetings, a.Backends = l.managedAt(), l.tunnels.Offer(), l.relayed.Offer()
	for _, s := range l.list {
		if len(s.conf.Balances) == 0 || s.withdrawn.Load() || !l.tunnels.Reaches(s.conf) {
			continue
		}
		a.Conns += uint32(s.sessions())
		if s.feed.Yields() {
			continue
		}
		for _, b := range s.conf.Balances {
			e := balance.Entry{Balance: b.String(), Service: s.conf.Name, Type: s.conf.Type, Weight: uint16(s.conf.Weight), HasFeed: s.conf.Broadcast != nil && !s.feed.IsLost()}
			for _, t := range s.conf.Accepts {
				// Behind a bind of its own, the URI leads to what ends TLS.
				e.Plain = e.Plain || t.URI.Secure() && !t.TLS && t.Bind.Option == ""
				uri := l.members.Direct(t.URI).String()
				if uri == e.Balance || t.URI.String() == e.Balance {
					continue // clients would be sent in a circle
				} else if off[[2]string{e.Balance, uri}] {
					e.Disabled = append(e.Disabled, uri)
				} else {
					e.Targets = append(e.Targets, uri)
				}
			}
			a.Entries = append(a.Entries, e)
		}
	}
	return a
}

// outcomes returns the recorder of a balanced service that has backends, and nil for any other.
func (s *service) outcomes() *outcomes.Recorder {
	if len(s.conf.Balances) == 0 || len(s.conf.Connects) == 0 || s.conf.Broadcast != nil {
		return nil
	}
	if s.recorder.Load() == nil {
		s.recorder.CompareAndSwap(nil, new(outcomes.Recorder))
	}
	return s.recorder.Load()
}

// outcomes returns the recorders by the names of their services.
func (l *services) outcomes() map[string]*outcomes.Recorder {
	recorders := make(map[string]*outcomes.Recorder)
	for _, s := range l.list {
		if r := s.outcomes(); r != nil {
			recorders[s.conf.Name] = r
		}
	}
	return recorders
}

// managedAt are the URIs at which the Command Center of KAAZING Gateway manages this member.
func (l *services) managedAt() (uris []string) {
	for _, c := range l.status.managers {
		for _, a := range c.Accepts {
			uris = append(uris, l.members.Direct(a.URI).String())
		}
	}
	return uris
}

// offers reports whether a target is configured here.
func (l *services) offers(balancer, target string) bool { return l.behind(balancer, target) != nil }

// behind returns the service that has a target, or nil.
func (l *services) behind(balancer, target string) *service {
	for _, s := range l.list {
		if slices.ContainsFunc(s.conf.Balances, func(u conf.URI) bool { return u.String() == balancer }) &&
			slices.ContainsFunc(s.conf.Accepts, func(a *conf.Accept) bool { return l.members.Direct(a.URI).String() == target }) {
			return s
		}
	}
	return nil
}

// endVerdict ends the verdict on a target that is configured here, and reports whether there was one. The other members
// follow with the next load sample.
func (l *services) endVerdict(balancer, target string) bool {
	_, targets := l.members.Table.Survey()
	isIll := func(p balance.Prospect) bool {
		return p.Local && p.URI == target && p.Outcomes.Condition != balance.Active
	}
	if !slices.ContainsFunc(targets[balancer], isIll) {
		return false
	}
	l.behind(balancer, target).outcomes().EndStreak()
	l.members.Arrivals.EndStreak()
	return true
}
