package drain

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/backends/backendrelay"
	"github.com/kzfast/kzfast/internal/drain/draining"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/members"
	"github.com/kzfast/kzfast/internal/operators/bulletin"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/tunnels"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/resolver"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A Target is the gateway that is drained. Its settings last through reloads.
type Target interface {
	// Running returns the generation that serves clients now.
	Running() Generation
	// Workers returns the worker of each event loop.
	Workers() []*session.Worker
	// OpenSessions returns the number of open sessions, including HTTP requests.
	OpenSessions() int
	// SetLeaving sets whether HTTP responses end keep-alive.
	SetLeaving(bool)
	// SetRefusing sets whether all routes refuse new sessions.
	SetRefusing(bool)
	IsRefusing() bool
	// SetPortsClosed closes or reopens the ports to which clients connect.
	SetPortsClosed(bool)
	ArePortsClosed() bool
}

// A Generation names the parts of a gateway that a drain uses and a reload replaces.
type Generation struct {
	Config    *conf.Config
	Members   *members.Members
	Tunnels   *tunnels.Tunnels
	Listeners *accept.Listeners
	Relayed   *backendrelay.Services
}

// Options name the parts of a gateway that a drain uses and that last as long as the process.
type Options struct {
	Log      *slog.Logger
	Tasks    *tasks.Group
	Panics   *panics.Catcher
	Resolver *resolver.Resolver
	Relays   *backendrelay.Relays
}

// A Drainer drains one gateway. A drain continues through reloads, and each step applies to the generation that runs then.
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
// It keeps listening until only HTTP requests are left, because an emulated WebSocket may need a new connection to receive
// its close, and its own balancers still redirect. Then it closes the listeners and lets the requests finish. If only a
// refused connection sends clients elsewhere, it closes their ports earlier: see [Drainer.closePorts].
//
// At the drain timeout, the remaining sessions get the close code and the remaining requests are aborted. Shutdown returns
// when nothing is left, lastFlush after the timeout, or when ctx ends.
func (d *Drainer) Shutdown(ctx context.Context, progress *bulletin.Bulletin) {
	progress.Stops()
	g := d.target.Running()
	drained := d.beginShutdown()
	d.withdraw()
	progress.Drains(d.target.OpenSessions())
	linger, timeout := d.ShutdownLinger(drained)
	// The ports stay open behind a load balancer that polls readiness.
	onlyRefusalHelps := d.LetsCallsFinish() && !g.Members.Own.Probes.AreRegular()
	tasks.Pause(ctx, linger)
	if timeout > 0 && d.LetsCallsFinish() {
		d.closePorts(ctx, onlyRefusalHelps)
	}
	d.CloseRoutes(ctx)
	d.CloseIdle(ctx)
	progress.StopsServices()
	sessions := d.target.OpenSessions()
	deadline := time.Now().Add(timeout)
	d.o.Relays.AnnounceStop(deadline, d.LetsCallsFinish())
	// Clients that are asked to move may keep coming back here. So the ports close once closing all sessions would have been
	// finished.
	closePorts := sync.OnceFunc(func() { d.closePorts(ctx, onlyRefusalHelps) })
	portsUntil := time.Now().Add(draining.NewSchedule(deadline, sessions).Longest(sessions))
	done := func(ctx context.Context) bool {
		onlyRequests := d.hasOnlyRequests(ctx)
		if !onlyRequests && time.Now().After(portsUntil) {
			closePorts()
		}
		return onlyRequests
	}
	d.sendAway(ctx, deadline, done)
	if time.Now().Before(deadline) {
		g.Listeners.Close()
		d.finishRequests(ctx, deadline)
	}
	late := d.target.OpenSessions()
	d.closeRest(ctx, 0)
	g.Listeners.Close()
	d.o.Log.Info("drained", "sessions", sessions, "closed", max(0, sessions-late), "late", late, "left", d.target.OpenSessions())
	d.o.Relays.Finish(ctx, deadline)
}
