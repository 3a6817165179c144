package gateway

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/members/returns"
	"github.com/kzfast/kzfast/internal/reload/inherit"
)

// A component is a part of the process's state that an upgrade carries to the next process, besides connections. A reload
// in place has no use for it, since it copies nothing: see [shared].
type component struct {
	stage    startStage
	Snapshot func(*Gateway, *wholeState)
	Restore  func(*Gateway, *wholeState)
	// late has the snapshot taken when the loops have stopped. Otherwise they still run, and may be asked for their counts.
	late bool
}

// A startStage is the point in the start of the new process at which a component is restored.
type startStage uint8

const (
	beforeBuild   startStage = iota // only [shared] exists
	beforeClients                   // the generation is built, but has neither joined its cluster nor served a client
	afterJoin                       // before the cluster's first event; never without a cluster
	afterClients                    // the clients of the old process go on
)

// components lists them all. A new one also needs a field in [state], and is restored in the order of this list.
func components() []component {
	return []component{{
		stage: beforeBuild, late: true,
		Snapshot: func(g *Gateway, s *wholeState) { s.Journal = g.report.Journal.Keep() },
		Restore:  func(g *Gateway, s *wholeState) { g.report.Journal.Continue(&s.Journal) },
	}, {
		stage: beforeBuild, late: true, Snapshot: snapshotLog, Restore: restoreLog,
	}, {
		stage:    beforeBuild,
		Snapshot: func(g *Gateway, s *wholeState) { s.Secret = g.secret },
		Restore:  func(g *Gateway, s *wholeState) { g.secret = s.Secret },
	}, {
		stage:    beforeBuild,
		Snapshot: func(g *Gateway, s *wholeState) { s.Members.Names = g.names.Snapshot() },
		Restore:  func(g *Gateway, s *wholeState) { g.names.Restore(s.Members.Names) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.Began, s.Reloads = g.process.began, g.process.reloads+1 },
		Restore:  func(g *Gateway, s *wholeState) { g.process.began, g.process.reloads = s.Began, s.Reloads },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.Doors = append(g.management.listeners.Keep(), accessPipes(g)...) },
		Restore:  func(g *Gateway, s *wholeState) { g.management.inherit(s.Doors) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Operators = g.management.server.Keep() },
		Restore:  func(g *Gateway, s *wholeState) { g.management.snapshot = s.seen.Operators },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Counts.Handshakes = g.clientLimits.Keep(time.Now()) },
		Restore:  func(g *Gateway, s *wholeState) { g.clientLimits.Resume(s.seen.Counts.Handshakes, time.Now()) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Counts.Failures = g.logins.Snapshot() },
		Restore:  func(g *Gateway, s *wholeState) { g.logins.Restore(s.seen.Counts.Failures) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Counts.Refusals = g.refusals.Snapshot(g.services.routes()) },
		Restore: func(g *Gateway, s *wholeState) {
			g.refusals.Restore(s.seen.Counts.Refusals, g.services.nextRoutes(s.Routes))
		},
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Closed = g.traffic.SnapshotClosed() },
		Restore:  func(g *Gateway, s *wholeState) { g.traffic.RestoreClosed(s.seen.Closed) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Counts.Returns = returns.Snapshot(g.services.routes()) },
		Restore: func(g *Gateway, s *wholeState) {
			returns.Restore(s.seen.Counts.Returns, g.services.nextRoutes(s.Routes))
		},
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Counts.SentOn = g.balancers.Snapshot() },
		Restore:  func(g *Gateway, s *wholeState) { g.balancers.Restore(s.seen.Counts.SentOn) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.seen.Counts.Sent = g.members.Table.KeepSent() },
		Restore:  func(g *Gateway, s *wholeState) { g.members.Table.ResumeSent(s.seen.Counts.Sent) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.Steering.Halted = g.services.snapshotHalted() },
		Restore:  func(g *Gateway, s *wholeState) { g.services.restoreHalted(s.Steering.Halted) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.Steering.Down = g.services.snapshotHealth() },
		Restore:  func(g *Gateway, s *wholeState) { g.services.restoreHealth(s.Steering.Down) },
	}, {
		stage:    beforeClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.Steering.Orders, s.Steering.BackEnds = g.backendDrains.Snapshot() },
		Restore:  func(g *Gateway, s *wholeState) { g.backendDrains.Restore(s.Steering.Orders, s.Steering.BackEnds) },
	}, {
		stage: beforeClients, Snapshot: snapshotAdvert, Restore: restoreAdvert,
	}, {
		stage:    afterJoin,
		Snapshot: func(g *Gateway, s *wholeState) { g.members.Snapshot(&s.Members) },
		Restore:  func(g *Gateway, s *wholeState) { g.members.Restore(&s.Members) },
	}, {
		stage:    afterClients,
		Snapshot: func(g *Gateway, s *wholeState) { s.Steering.Drain = g.drain.snapshot() },
		Restore:  func(g *Gateway, s *wholeState) { g.drain.restore(s.Steering.Drain) },
	}}
}

// snapshot puts the components into s, either the late ones or the others.
func (u *upgrader) snapshot(s *wholeState, late bool) {
	for _, c := range components() {
		if c.late == late {
			c.Snapshot(u.Gateway, s)
		}
	}
}

// restore restores the components of a stage, if the process has begun with an upgrade.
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

func snapshotLog(g *Gateway, s *wholeState) {
	if log := g.given.Log; log != nil {
		s.Log = log.Keep()
	}
}

// pipeNetwork marks the pipe of an access log among the [state.Doors]. Every release closes those that it has no use for,
// and only once it has opened its own access log.
const pipeNetwork = "pipe"

func accessPipes(g *Gateway) (list []inherit.Kept) {
	if g.given.Log == nil {
		return nil
	}
	for path, pipe := range g.given.Log.AccessPipes() {
		if fd := inherit.Copy(pipe); fd > 0 {
			list = append(list, inherit.Kept{Network: pipeNetwork, Addr: path, FD: fd})
		}
	}
	return list
}

func restoreLog(g *Gateway, s *wholeState) {
	if log := g.given.Log; log != nil {
		s.err = log.Resume(s.Log)
	}
}

func snapshotAdvert(g *Gateway, s *wholeState) {
	k := &s.Steering
	k.State, k.Since, k.Full, k.Off = g.members.Own.Snapshot()
	k.PreviousProbe, k.LatestProbe = g.members.Own.Probes.Snapshot()
}

// restoreAdvert also closes the routes of a member that an operator drains, so that no client is let in after the linger.
func restoreAdvert(g *Gateway, s *wholeState) {
	k := &s.Steering
	g.members.Own.Probes.Restore(k.PreviousProbe, k.LatestProbe)
	off := slices.DeleteFunc(k.Off, func(ref [2]string) bool { return !g.services.offers(ref[0], ref[1]) })
	if g.members.Own.Restore(k.State, k.Since, k.Full, off) && k.Drain != nil {
		g.refuseNew(time.Now().After(k.Drain.LingersUntil))
		g.setPortsClosed(k.Drain.PortsClosed)
	}
}
