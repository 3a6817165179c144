package gateway

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/members/returns"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A component is a piece of process state, other than connections, that is saved and restored across a binary upgrade.
// A reload within the process copies no state, and so does not use components; see [shared].
type component struct {
	stage    startStage
	Snapshot func(*Gateway, *upgrade.Snapshot)
	Restore  func(*Gateway, *upgrade.Snapshot)
	// If late is set, the component is saved after the event loops have stopped. Otherwise it is saved while they still
	// run and can report their counters.
	late bool
}

// A startStage is the point in the start of the new process at which a component is restored.
type startStage uint8

const (
	beforeBuild   startStage = iota // Only the process-wide state, [shared], exists so far.
	beforeKeys                      // The ACME manager exists, but the key store is not open yet. A gateway without ACME skips this stage.
	beforeClients                   // The generation is built, but has neither joined its cluster nor served a client.
	afterJoin                       // The member has joined its cluster, but has handled no event. A standalone gateway skips this stage.
	afterClients                    // The clients of the old process have been restored.
)

// components returns all components, in the order in which each stage restores them. A new one also needs a field in
// [wire.State].
func components() []component {
	return []component{{
		stage: beforeBuild, late: true,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Journal = g.report.Journal.Keep() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.report.Journal.Continue(&s.Journal) },
	}, {
		stage: beforeBuild, late: true, Snapshot: snapshotLog, Restore: restoreLog,
	}, {
		stage:    beforeBuild,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Secret = g.secret },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.secret = s.Secret },
	}, {
		stage:    beforeBuild,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Members.Names = g.names.Snapshot() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.names.Restore(s.Members.Names) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Began, s.Reloads = g.process.Began, g.process.Reloads+1 },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.process.Began, g.process.Reloads = s.Began, s.Reloads },
	}, {
		stage: beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) {
			s.Doors = append(g.management.SaveListeners(), accessPipes(g)...)
		},
		Restore: func(g *Gateway, s *upgrade.Snapshot) { g.management.InheritListeners(s.Doors) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Monitoring.Operators = g.management.API.Keep() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.management.Snapshot = s.Monitoring.Operators },
	}, {
		stage: beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) {
			s.Monitoring.Counts.Handshakes = g.clientLimits.Snapshot(time.Now())
		},
		Restore: func(g *Gateway, s *upgrade.Snapshot) {
			g.clientLimits.Restore(s.Monitoring.Counts.Handshakes, time.Now())
		},
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Monitoring.Counts.Failures = g.logins.Snapshot() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.logins.Restore(s.Monitoring.Counts.Failures) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Monitoring.Logins = g.logins.SnapshotFetched() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.logins.RestoreFetched(s.Monitoring.Logins) },
	}, {
		stage:    beforeKeys,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.ACME = g.acme.Snapshot() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.acme.Restore(s.ACME) },
	}, {
		stage: beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) {
			s.Monitoring.Counts.Refusals = g.refusals.Snapshot(g.services.catalog.Routes())
		},
		Restore: func(g *Gateway, s *upgrade.Snapshot) {
			g.refusals.Restore(s.Monitoring.Counts.Refusals, g.services.catalog.ReplacementRoutes(s.Routes))
		},
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Monitoring.Closed = g.traffic.SnapshotClosed() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.traffic.RestoreClosed(s.Monitoring.Closed) },
	}, {
		stage: beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) {
			s.Monitoring.Counts.Returns = returns.Snapshot(g.services.catalog.Routes())
		},
		Restore: func(g *Gateway, s *upgrade.Snapshot) {
			returns.Restore(s.Monitoring.Counts.Returns, g.services.catalog.ReplacementRoutes(s.Routes))
		},
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Monitoring.Counts.SentOn = g.balancers.Snapshot() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.balancers.Restore(s.Monitoring.Counts.SentOn) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Monitoring.Counts.Sent = g.members.Table.KeepSent() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.members.Table.ResumeSent(s.Monitoring.Counts.Sent) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Steering.Halted = g.services.snapshotHalted() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.services.restoreHalted(s.Steering.Halted) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Steering.Down = g.services.snapshotHealth() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.services.restoreHealth(s.Steering.Down) },
	}, {
		stage: beforeClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) {
			s.Steering.Orders = g.backendDrains.Snapshot()
		},
		Restore: func(g *Gateway, s *upgrade.Snapshot) {
			g.backendDrains.Restore(s.Steering.Orders)
		},
	}, {
		stage: beforeClients, Snapshot: snapshotAdvert, Restore: restoreAdvert,
	}, {
		stage:    afterJoin,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { g.members.Snapshot(&s.Members) },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.members.Restore(&s.Members) },
	}, {
		stage:    afterClients,
		Snapshot: func(g *Gateway, s *upgrade.Snapshot) { s.Steering.Drain = g.drain.Snapshot() },
		Restore:  func(g *Gateway, s *upgrade.Snapshot) { g.drain.Restore(s.Steering.Drain) },
	}}
}

// saveComponents adds to the snapshot s the state of each component whose late field equals late.
func (g *Gateway) saveComponents(s *upgrade.Snapshot, late bool) {
	for _, c := range components() {
		if c.late == late {
			c.Snapshot(g, s)
		}
	}
}

// restore restores the components that belong to the given startup stage. It does nothing unless the process was
// started by a binary upgrade.
func (g *Gateway) restore(at startStage) {
	if g.before == nil {
		return
	}
	for _, c := range components() {
		if c.stage == at {
			c.Restore(g, g.before)
		}
	}
}

func snapshotLog(g *Gateway, s *upgrade.Snapshot) {
	if log := g.opts.Log; log != nil {
		s.Log = log.Keep()
	}
}

func accessPipes(g *Gateway) (list []inherit.Kept) {
	if g.opts.Log == nil {
		return nil
	}
	for path, pipe := range g.opts.Log.AccessPipes() {
		if fd := inherit.Copy(pipe); fd > 0 {
			list = append(list, inherit.Kept{Network: upgrade.PipeNetwork, Addr: path, FD: fd})
		}
	}
	return list
}

func restoreLog(g *Gateway, s *upgrade.Snapshot) {
	if log := g.opts.Log; log != nil {
		s.RestoreErr = log.Resume(s.Log)
	}
}

func snapshotAdvert(g *Gateway, s *upgrade.Snapshot) {
	k := &s.Steering
	k.State, k.Since, k.Full, k.Off = g.members.Own.Snapshot()
	k.PreviousProbe, k.LatestProbe = g.members.Own.Probes.Snapshot()
}

// restoreAdvert restores the availability that this member advertises, after a binary upgrade. If an operator was
// draining the member, it also resumes refusing clients and keeps closed ports closed.
func restoreAdvert(g *Gateway, s *upgrade.Snapshot) {
	k := &s.Steering
	g.members.Own.Probes.Restore(k.PreviousProbe, k.LatestProbe)
	off := slices.DeleteFunc(k.Off, func(ref [2]string) bool { return !g.services.offers(ref[0], ref[1]) })
	if g.members.Own.Restore(k.State, k.Since, k.Full, off) && k.Drain != nil {
		g.refuseNew(time.Now().After(k.Drain.LingersUntil))
		g.setClosedPorts(k.Drain.ClosedPorts())
	}
}

func (l *services) snapshotHealth() (list []wire.DownEndpoints) {
	for _, s := range l.list {
		if s.conf.HTTPProxy == nil || s.conf.UsesPool() {
			continue
		}
		if snapshot, _ := s.pool().Snapshot(); !snapshot.IsEmpty() {
			list = append(list, wire.DownEndpoints{Service: s.conf.Name, Pool: *snapshot})
		}
	}
	for _, s := range l.pools {
		snapshot, unavailable := s.pool().Snapshot()
		stats := outage.Snapshot(upstream.StatsOf(s.upstreams()))
		list = append(list, wire.DownEndpoints{Service: s.conf.Name, Pool: *snapshot, Backends: stats, Unavailable: unavailable})
	}
	return list
}

func (l *services) restoreHealth(list []wire.DownEndpoints) {
	for _, d := range list {
		s := l.byPreviousName(d.Service)
		if s == nil || s.pool() == nil || s.conf.UsesPool() {
			continue
		}
		outage.Restore(upstream.StatsOf(s.upstreams()), d.Backends)
		s.pool().Restore(&d.Pool)
		if s.conf.IsPool() {
			s.pool().RestoreAvailability(d.Unavailable, d.Backends)
		}
	}
}
