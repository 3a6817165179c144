package reload

import (
	"context"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	wire "github.com/kzfast/kzfast/internal/gateway/reload/upgrade/gateway"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// This file reloads a configuration within the running process. Package gateway builds the new services and
// listeners (a [Generation]) beside the old ones, and [Commit] switches between them.
//
// It binds the new addresses, which is the last step that can fail. It then pauses all event loops to activate the new
// routes, for a time that grows with the number of routes but not of connections. Finally, a [Migration] moves the
// open sessions. Requests in flight finish with the old services.

// A Generation holds the services and listeners that were built from one configuration. A reload replaces them
// together.
type Generation struct {
	Config    *conf.Config
	Services  *Catalog
	Listeners *accept.Listeners
	Migration *Migration
}

// Hooks are the callbacks by which the gateway takes part in a configuration reload. [Commit] calls them in this order.
type Hooks interface {
	// LockRoutes makes the new routes refuse clients if the gateway is draining or an operator has stopped their
	// service. It blocks changes to that state until unlock is called.
	LockRoutes() (unlock func())
	// BeforePause runs before the event loops are paused, once the reload can no longer fail. It cancels the old
	// configuration's background tasks, and transfers its reverse tunnels to the new one.
	BeforePause()
	// Activate switches the services and the workers to the new configuration, while all event loops are paused.
	Activate()
	// Publish makes the new configuration visible as the current one, just before the event loops resume.
	Publish()
	// AfterPause applies the new connection limits, once the event loops run again.
	AfterPause()
	// RestartTasks stops the old services and starts the background tasks of the new ones, such as health checks.
	RestartTasks()
}

// Commit puts next into service in place of old. It returns once the sessions have moved, except those that are still
// connecting to a backend. If it fails, old goes on unchanged. ctx is the lifetime of the process.
func Commit(ctx context.Context, old, next Generation, hooks Hooks) (api.Reload, error) {
	pause, err := switchGenerations(old, next, hooks)
	if err != nil {
		return api.Reload{}, err
	}
	connections := 0
	for _, port := range next.Listeners.Engine.Stats().Ports {
		connections += int(port.Conns)
	}
	hooks.RestartTasks()
	closed := next.Migration.Run()
	next.Services.EachPool((*upstream.Pool).EndReview)
	for _, w := range next.Listeners.Workers {
		if ctx.Err() == nil {
			// Ignore the error: it means that the loop has stopped, which frees the old routes too.
			_ = session.On(context.WithoutCancel(ctx), w.Worker, func() { session.DropRetiredRoutes(w.Worker) })
		}
	}
	for _, n := range closed {
		connections -= n
	}
	return api.Reload{Method: api.InPlace, Took: pause.Seconds(), Kept: max(connections, 0), Closed: closed}, nil
}

// switchGenerations binds the new addresses, and then gives all new clients to next. It returns how long the loops were
// paused.
func switchGenerations(old, next Generation, hooks Hooks) (pause time.Duration, err error) {
	routes, realms := old.Services.DescribeRoutes(), RealmsOf(old.Config)
	next.Services.ClearRateLimits(routes)
	next.Migration.Prepare(realms)

	unlock := hooks.LockRoutes()
	defer unlock()
	resumeInput := old.Services.PauseInput(old.Listeners)
	defer resumeInput()
	sockets := &accept.Switchover{From: old.Listeners, To: next.Listeners}
	if err := sockets.Bind(); err != nil {
		return 0, err
	}
	defer sockets.Finish()

	next.Services.EachPool((*upstream.Pool).AwaitReview) // A queued client gets no backend until the new rules admit it.
	hooks.BeforePause()
	began := time.Now()
	next.Listeners.Engine.Park(func() {
		retireRoutes(old, routes, realms)
		hooks.Activate()
		sockets.Switch() // Clients get the new routes from here on.
		hooks.Publish()
	})
	pause = time.Since(began)
	hooks.AfterPause()
	return pause, nil
}

// retireRoutes marks each old route as replaced, so that a [Migration] moves its sessions.
func retireRoutes(old Generation, described []wire.Route, realms map[string]*wire.Realm) {
	retired := RetiredRoutes(described, realms)
	for i, route := range old.Services.Routes() {
		route.Retire(retired[i])
	}
	if bridge := old.Listeners.Bridge; bridge != nil {
		bridge.Retire(struct{}{}) // The route of KAAZING's bridge pages has no rules and no sessions.
	}
}
