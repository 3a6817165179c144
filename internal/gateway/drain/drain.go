package drain

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/gateway/tunnels"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A Target is the gateway that a [Drainer] takes out of service. The state that its setters change survives a
// configuration reload.
type Target interface {
	// Running returns the components of the configuration that is in effect. A reload replaces them.
	Running() Generation
	// Workers returns the worker of each event loop.
	Workers() []*session.Worker
	// OpenSessions returns the number of open sessions, including HTTP requests.
	OpenSessions() int
	// SetLeaving sets whether each HTTP connection is closed after its next response, instead of being kept alive.
	SetLeaving(bool)
	// SetRefusing sets whether all routes refuse new sessions.
	SetRefusing(bool)
	// IsRefusing reports whether new sessions are being refused.
	IsRefusing() bool
	// SetClosedPorts closes a set of the ports to which clients connect, and reopens the others.
	SetClosedPorts(accept.PortSet)
	// ClosedPorts returns the set of client ports that are closed.
	ClosedPorts() accept.PortSet
}

// A Generation holds the components that a drain acts on. They are built from one configuration, and a reload replaces
// them.
type Generation struct {
	Config    *conf.Config
	Members   *members.Members
	Tunnels   *tunnels.Tunnels
	Listeners *accept.Listeners
	Relayed   *backendrelay.Services
}

// Options holds the dependencies of a [Drainer] that a configuration reload does not replace.
type Options struct {
	Log      *slog.Logger
	Tasks    *tasks.Group
	Panics   *panics.Catcher
	Resolver *resolver.Resolver
	Relays   *backendrelay.Relays
}

// A Drainer takes a gateway out of service gracefully: it stops admitting clients, and disconnects the existing ones in
// batches. A drain continues across configuration reloads.
type Drainer struct {
	target Target
	o      Options
	manual manualDrain
}

// New returns the drainer of target. It starts no drain.
func New(target Target, o Options) *Drainer { return &Drainer{target: target, o: o} }

// Shutdown is the graceful part of a shutdown. The member withdraws from the balancers, refuses new sessions and closes
// idle connections. Its clients leave in batches, so that they do not all reach the other members at once.
//
// Ports that could only turn clients away close after the linger. The others stay open until only HTTP requests are
// left, because they still serve pages or redirect. They close earlier if only a refused connection makes clients try
// another member, as with DNS round robin.
//
// At the drain timeout, the remaining sessions get the close code and the remaining requests are aborted. Shutdown
// returns when nothing is left, finalFlushTimeout after the timeout, or when ctx ends.
func (d *Drainer) Shutdown(ctx context.Context, progress *report.Bulletin) {
	progress.LogStopping()
	g := d.target.Running()
	drained := d.beginShutdown()
	d.withdraw()
	progress.LogDraining(d.target.OpenSessions())
	linger, timeout := d.ShutdownLinger(drained)
	// Closing the ports is needed only if no load balancer polls readiness, and so none would notice the drain.
	onlyRefusalHelps := d.LetsCallsFinish() && !g.Members.Own.Probes.IsPolled()
	if d.target.IsRefusing() { // A manual drain already refuses sessions, but may have left ports open.
		d.retirePorts(ctx)
	}
	tasks.Pause(ctx, linger)
	if timeout > 0 && d.LetsCallsFinish() {
		d.closeAllPorts(ctx, onlyRefusalHelps)
	}
	lingeredUntil := time.Now()
	// Close the ports before refusing sessions. Otherwise clients that still connect would be dropped instead of trying
	// another address.
	hasClosed, hasSpared := d.retirePorts(ctx)
	if hasClosed && timeout > 0 {
		d.awaitNewcomers(ctx, min(handshakeTime, timeout/2))
	}
	timeout -= time.Since(lingeredUntil)
	d.RefuseNewSessions(ctx)
	d.CloseIdle(ctx)
	d.resetVanished()
	progress.LogStoppingServices()
	sessions := d.target.OpenSessions()
	deadline := time.Now().Add(timeout)
	d.o.Relays.AnnounceStop(deadline, d.LetsCallsFinish())
	// A client that is asked to reconnect elsewhere may keep reaching this member again. To end that, close the ports
	// after the time in which all sessions should have left.
	closePorts := sync.OnceFunc(func() { d.closeAllPorts(ctx, onlyRefusalHelps) })
	portsUntil := time.Now().Add(members.NewDrainSchedule(deadline, sessions).Longest(sessions))
	done := func(ctx context.Context) bool {
		onlyRequests := d.hasOnlyRequests(ctx)
		if !onlyRequests && time.Now().After(portsUntil) {
			closePorts()
		}
		return onlyRequests
	}
	waiting, endWaiting := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	helpers.Go(func() { d.runGuarded(func() { d.reportWaiting(waiting, deadline) }) })
	if hasSpared {
		helpers.Go(func() { d.runGuarded(func() { d.retireSparedPorts(waiting) }) })
	}
	d.sendAway(ctx, deadline, done)
	if time.Now().Before(deadline) {
		g.Listeners.Close()
		d.finishRequests(ctx, deadline)
	}
	endWaiting()
	helpers.Wait()
	late := d.target.OpenSessions()
	d.closeRest(ctx, 0)
	g.Listeners.Close()
	d.o.Log.Info("drained", "sessions", sessions, "closed", max(0, sessions-late), "late", late, "left", d.target.OpenSessions())
	d.o.Relays.Finish(ctx, deadline)
}

// resetVanished keeps clients whose hosts no longer answer from holding up the shutdown. They get as much time as a
// client that does not answer a Close frame.
func (d *Drainer) resetVanished() {
	g := d.target.Running()
	for i, w := range g.Listeners.Workers {
		w.Loop.Post(func() { g.Listeners.Engine.Loop(i).ResetVanished(g.Config.Gateway.CloseTimeout) })
	}
}

// runGuarded runs a background step of a shutdown. It recovers from a panic in the step, so that the shutdown
// continues.
func (d *Drainer) runGuarded(step func()) {
	_ = d.o.Panics.Run("drain", func() error { step(); return nil })
}
