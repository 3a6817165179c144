package upstream

import (
	"slices"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// Addresses returns the endpoints of the backend: those that its name resolves to, and those that have left the DNS but
// still have clients or an alarm. The caller must not change the slices.
func (b *Backend) Addresses() (current, retired []*Endpoint) {
	if b.pool == nil {
		return nil, nil
	}
	s := b.pool.current().of(b)
	return s.endpoints, s.retired
}

// Replicas returns the backend's addresses if it has several servers, so that each gets its own alarms and log lines.
// It returns nil if the backend is a single server. The caller must not change the slice.
//
// A host name with both IPv4 and IPv6 addresses often works in only one IP family: the servers do not listen on the
// other, or this host has no route for it. So the addresses of a family are included only once one of them has worked,
// and localhost is always a single server.
func (b *Backend) Replicas() []*Endpoint {
	if b.pool == nil {
		return nil
	}
	s := b.pool.current().of(b)
	all := s.endpoints
	if len(s.omitted)+len(s.dead) > 0 {
		all = slices.Concat(all, s.omitted, s.dead)
	}
	if len(all) < 2 {
		return nil
	}
	if !slices.ContainsFunc(all, func(e *Endpoint) bool { return e.Addr.Addr().Is4() != all[0].Addr.Addr().Is4() }) {
		return all
	}
	var v4, v6 []*Endpoint
	for _, e := range all {
		if e.Addr.Addr().Is4() {
			v4 = append(v4, e)
		} else {
			v6 = append(v6, e)
		}
	}
	if len(v4) == 1 && len(v6) == 1 && v6[0].Addr.Addr().IsLoopback() {
		return nil
	}
	var replicas []*Endpoint
	for _, family := range [][]*Endpoint{v4, v6} {
		if slices.ContainsFunc(family, (*Endpoint).hasWorked) {
			replicas = append(replicas, family...)
		}
	}
	if len(replicas) < 2 {
		return nil
	}
	return replicas
}

// isInUnusedFamily reports whether the backend has worked only at addresses of the other IP family than e's. A server
// on localhost often listens on only IPv4 or only IPv6.
func (e *Endpoint) isInUnusedFamily() bool {
	if e.hasWorked() {
		return false
	}
	all := e.Backend.endpoints()
	worksIn := func(is4 bool) bool {
		return slices.ContainsFunc(all, func(other *Endpoint) bool { return other.Addr.Addr().Is4() == is4 && other.hasWorked() })
	}
	is4 := e.Addr.Addr().Is4()
	return worksIn(!is4) && !worksIn(is4)
}

func (e *Endpoint) hasWorked() bool {
	f := e.stats.Summary()
	return f.Connections > 0 || f.Connects[outage.OK] > 0 || f.Probes[1] > 0
}

// Up reports whether the endpoint is not marked down, and has not failed since it last worked. A drained endpoint can
// be up.
func (e *Endpoint) Up() bool { return !e.isDown() && e.stats.Up() }

// InRotation reports whether the endpoint is not marked down.
func (e *Endpoint) InRotation() bool { return !e.isDown() }

// Untested reports whether the endpoint is new, and is avoided until its first active health check has finished.
func (e *Endpoint) Untested() bool { return e.untested.Load() }

// Summary returns a copy of the connection and probe statistics of this address, and whether it is up.
func (e *Endpoint) Summary() outage.Summary {
	f := e.stats.Summary()
	f.Up = e.Up()
	return f
}

// hasOther reports whether list has an endpoint besides e for which ok is true.
func (e *Endpoint) hasOther(list []*Endpoint, ok func(*Endpoint) bool) bool {
	return slices.ContainsFunc(list, func(other *Endpoint) bool { return other.endpointState != e.endpointState && ok(other) })
}

// failureImpact returns how a failure of e is recorded in the statistics of the endpoint and of its backend. At most
// one of them logs it. The backend begins no outage while another replica works, since the next client would end that
// outage at once.
func (e *Endpoint) failureImpact(isDial bool) (own, backend outage.Impact) {
	if e.stats == e.Backend.pool.unlisted().stats {
		return outage.Noted, outage.Logged
	}
	replicas := e.Backend.Replicas()
	switch {
	case replicas == nil && isDial && e.Backend.Probe != nil && e.hasOther(e.Backend.endpoints(), (*Endpoint).InRotation):
		return outage.Unlogged, outage.Noted
	case replicas == nil:
		return outage.Unlogged, outage.Logged
	}
	own, backend = outage.Unlogged, outage.Unlogged
	if e.isIn(replicas) || !isDial {
		own = outage.Logged
	}
	if e.hasOther(replicas, func(other *Endpoint) bool { return other.Up() && !other.Drained() }) {
		backend = outage.Noted
	}
	return own, backend
}
