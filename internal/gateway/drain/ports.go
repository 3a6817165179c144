package drain

import (
	"context"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

func (d *Drainer) clientPorts() accept.ClientPorts {
	return accept.ClientPorts{Listeners: d.target.Running().Listeners}
}

// A portCloser closes the ports of a shutdown that serve only TCP or WebSockets, so that new clients go elsewhere.
//
// It spares a port whose sessions depend on new connections. It also spares those of a service with a TCP transfer from
// before the end of the linger, because a load balancer may cut the sessions of a port that has closed. Since that load
// balancer goes on sending clients, the service goes on serving them. They never prolong the shutdown: those that are
// left when the earlier transfers end are reset.
type portCloser struct {
	d          *Drainer
	keepsPorts bool
	lingerEnd  time.Time
	timeout    time.Duration // timeout is the time from lingerEnd to the deadline.
	serving    atomic.Pointer[session.RouteSet]
}

// servingRoutes returns the routes that still admit clients because of a transfer. It is safe for any goroutine.
func (p *portCloser) servingRoutes() session.RouteSet {
	if routes := p.serving.Load(); routes != nil {
		return *routes
	}
	return nil
}

// isNewcomer reports whether c has connected too late for the shutdown, to a route that is still serving. If it were
// closed, its client might only come back.
func (p *portCloser) isNewcomer(c session.Session) bool {
	return p.servingRoutes().HasSessionSince(c, p.lingerEnd.Add(-handshakeTime))
}

// closeUnneeded closes the ports that no session needs, and gives the clients that have just connected to them a moment
// to be served. It reports whether it has spared a port. With kz:drain.ports set to keep, it does nothing.
func (p *portCloser) closeUnneeded(ctx context.Context) (hasSpared bool) {
	if p.keepsPorts {
		return false
	}
	d, transfers := p.d, p.servicesWithTransfers(ctx)
	reconnecting, err := session.RoutesWithReconnectingClients(ctx, d.target.Workers())
	closed, spared := d.clientPorts().Retire(func(r *session.Route) bool {
		return err != nil || reconnecting[r] || transfers[r.Name]
	})
	if len(closed) > 0 {
		d.o.Log.Info("listeners closed", "addr", strings.Join(closed, " "), "reason", "new clients have to try another address")
	}
	wasAdmitting := !d.target.IsRefusing() || len(p.servingRoutes()) > 0
	if len(closed) > 0 && wasAdmitting && p.timeout > 0 {
		d.awaitNewcomers(ctx, min(handshakeTime, p.timeout/2))
	}
	serving := make(session.RouteSet)
	for _, r := range spared {
		if transfers[r.Name] {
			serving[r] = true
		}
	}
	p.serveOnly(ctx, serving)
	return len(spared) > 0
}

// serveOnly makes routes the only ones that admit clients, and cuts the streams that the others have admitted late.
func (p *portCloser) serveOnly(ctx context.Context, routes session.RouteSet) {
	d, ended := p.d, maps.Clone(p.servingRoutes())
	if maps.Equal(routes, ended) {
		return
	}
	d.target.SetStillServing(routes)
	maps.DeleteFunc(ended, func(r *session.Route, _ bool) bool { return routes[r] })
	code := wsproto.Code(d.target.Running().Config.Gateway.DrainCloseCode)
	_ = session.WalkAll(ctx, d.target.Workers(), func(_ *session.Worker, c session.Session) bool { // It fails only if ctx ends.
		if stream := session.ByteStreamOf(c); stream != nil && ended.HasSessionSince(c, p.lingerEnd) {
			stream.MarkLate()
			session.CloseNow(c, code)
		}
		return true
	})
	p.serving.Store(&routes)
}

// servicesWithTransfers returns the names of the services whose transfers keep their ports open. Shortly before the
// deadline there are none, so that the last clients are served too.
func (p *portCloser) servicesWithTransfers(ctx context.Context) map[string]bool {
	if time.Since(p.lingerEnd) >= p.timeout-2*handshakeTime {
		return nil
	}
	names, _ := session.ServicesWithTransfers(ctx, p.d.target.Workers(), p.lingerEnd) // It fails only if ctx ends.
	return names
}

// closeSpared closes each port that was spared, once its sessions no longer need it. It returns when no such port is
// left, or when ctx ends.
func (p *portCloser) closeSpared(ctx context.Context) {
	for hasSpared := true; hasSpared && ctx.Err() == nil; {
		tasks.Pause(ctx, members.DrainInterval)
		hasSpared = p.closeUnneeded(ctx)
	}
}

// awaitNewcomers waits for the clients that connected just before their port closed to complete a handshake or a short
// TCP exchange. It returns as soon as there is no such client, or after limit.
func (d *Drainer) awaitNewcomers(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	// Handshakes are checked first, because one that ends between the two checks becomes a new stream.
	for d.clientPorts().HasHandshakes(ctx) || session.HasNewStreams(ctx, d.target.Workers(), handshakeTime) {
		if tasks.Pause(ctx, flushPoll); ctx.Err() != nil {
			return
		}
	}
}
