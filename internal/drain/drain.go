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

// Drain is the graceful part of a shutdown. The member withdraws from the balancers, refuses new sessions, closes idle
// connections, and has its clients leave in slices, so that they do not all reach the other members at once. It listens
// until only HTTP requests are left, because an emulated client may need a connection to hear that it is over, and its own
// balancers send clients on meanwhile. Then it closes its listeners and lets the requests finish. Where only a
// refused connection sends clients elsewhere, it closes their ports earlier: see [drain.closePorts].
//
// At the drain timeout the remaining sessions get the close code at once and the remaining requests are aborted; with a
// timeout of zero that is all Drain does. It returns when nothing is left, lastFlush after the timeout, or with ctx. Stop
// cuts what is left then.
func (d *Drainer) Shutdown(ctx context.Context, progress *bulletin.Bulletin) {
	progress.Stops()
	g := d.target.Running()
	drained := d.beginShutdown()
	d.withdraw()
	progress.Drains(d.target.OpenSessions())
	linger, timeout := d.ShutdownLinger(drained)
	onlyRefusalHelps := d.LetsCallsFinish() && !g.Members.Own.Probes.AreRegular() // a load balancer that polls needs the ports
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
	// Clients that cannot find another address must not keep the ports open for longer than closing them would have.
	closePorts := sync.OnceFunc(func() { d.closePorts(ctx, onlyRefusalHelps) })
	portsUntil := time.Now().Add(draining.NewSchedule(deadline, sessions).Longest(sessions))
	done := func(ctx context.Context) bool {
		onlyRequests := d.hasOnlyRequests(ctx)
		if !onlyRequests && time.Now().After(portsUntil) {
			closePorts()
		}
		return onlyRequests
	}
	if d.sendAway(ctx, deadline, done); time.Now().Before(deadline) {
		g.Listeners.Close()
		d.finishRequests(ctx, deadline)
	}
	late := d.target.OpenSessions()
	d.closeRest(ctx, 0)
	g.Listeners.Close()
	d.o.Log.Info("drained", "sessions", sessions, "closed", max(0, sessions-late), "late", late, "left", d.target.OpenSessions())
	d.o.Relays.Finish(ctx, deadline)
}
