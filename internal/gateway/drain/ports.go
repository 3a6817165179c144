package drain

import (
	"context"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/members"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

func (d *Drainer) clientPorts() accept.ClientPorts {
	return accept.ClientPorts{Listeners: d.target.Running().Listeners}
}

// handshakeTime is how long a client gets to complete its handshake if it connected just before the ports closed.
const handshakeTime = 500 * time.Millisecond

// closablePorts returns the ports whose clients are better off at another member's address. A browser tries the next
// address after a refused connection, but not after a 503, and a TCP client not after a reset.
//
// Ports for HTTP stay open for emulated WebSockets, which keep making new connections. They also stay open if a load
// balancer polls /ready, unless finishes is set. That marks a drain in the mode "finish", which has already waited for
// the load balancer to notice.
func (d *Drainer) closablePorts(ctx context.Context, finishes bool) accept.PortSet {
	g := d.target.Running()
	if ready, _ := g.Members.AvailablePeers(); ready == 0 || g.Tunnels.IsInner() {
		return accept.NoPorts
	}
	reliesOnPolling := !finishes && g.Members.Own.Probes.IsPolled()
	keepsHTTP := reliesOnPolling || session.HasEmulations(ctx, d.target.Workers())
	// A balancer still redirects clients, and may be the only one. The exception is DNS round robin, where the clients
	// that cannot be redirected are better off at the next address.
	needsBalancer := members.UsesBalancer(g.Config) && !(finishes && members.HasRoundRobinBalancers(ctx, g.Config, d.o.Resolver))
	switch {
	case !keepsHTTP && !needsBalancer:
		return accept.AllPorts
	case g.Config.Gateway.DrainKeepsPorts:
		return accept.NoPorts
	case keepsHTTP || d.hasReconnectingClients(ctx):
		return accept.TCPPorts
	}
	return accept.SessionPorts
}

func (d *Drainer) hasReconnectingClients(ctx context.Context) bool {
	routes, err := session.RoutesWithReconnectingClients(ctx, d.target.Workers())
	return err != nil || len(routes) > 0
}

// closePorts closes a set of ports until the drain is canceled, and waits for the clients that have just connected.
func (d *Drainer) closePorts(ctx context.Context, set accept.PortSet) {
	if set <= d.target.ClosedPorts() {
		return
	}
	d.target.SetClosedPorts(set)
	if closed := d.clientPorts().Addrs(set); len(closed) > 0 {
		d.o.Log.Info("client ports closed", "reason", "new clients have to try another address", "addr", strings.Join(closed, " "))
		tasks.Pause(ctx, handshakeTime)
	}
}

// closeAllPorts closes the ports in a shutdown if a drain would close all of them. Single ports are left to
// retirePorts.
func (d *Drainer) closeAllPorts(ctx context.Context, finishes bool) {
	if d.target.ClosedPorts() != accept.AllPorts && d.closablePorts(ctx, finishes) == accept.AllPorts {
		d.closePorts(ctx, accept.AllPorts)
	}
}

// watchAvailableMembers reopens the ports while no other member takes clients, and closes them when one does again. It
// ends with ctx.
func (d *Drainer) watchAvailableMembers(ctx context.Context, finishes bool) {
	for wasLast := false; ctx.Err() == nil; tasks.Pause(ctx, members.DrainInterval) {
		ready, _ := d.target.Running().Members.AvailablePeers()
		switch {
		case ready == 0 && len(d.clientPorts().Addrs(d.target.ClosedPorts())) > 0:
			d.target.SetClosedPorts(accept.NoPorts)
			d.o.Log.Warn("client ports reopened", "reason", "no other member accepts clients")
		case ready > 0 && wasLast:
			d.closePorts(ctx, d.closablePorts(ctx, finishes))
		}
		wasLast = ready == 0
	}
}

// retirePorts closes the ports that could only reject clients during a shutdown. It leaves open those whose sessions
// depend on new connections, and reports that as hasSpared. With kz:drain.ports set to keep, it does nothing.
func (d *Drainer) retirePorts(ctx context.Context) (hasClosed, hasSpared bool) {
	if d.target.Running().Config.Gateway.DrainKeepsPorts {
		return false, false
	}
	routes, err := session.RoutesWithReconnectingClients(ctx, d.target.Workers())
	closed, hasSpared := d.clientPorts().Retire(func(r *session.Route) bool { return err != nil || routes[r] })
	if len(closed) > 0 {
		d.o.Log.Info("listeners closed", "addr", strings.Join(closed, " "), "reason", "new clients have to try another address")
	}
	return len(closed) > 0, hasSpared
}

// retireSparedPorts closes each port that retirePorts left open, once its sessions no longer need it. It returns when
// no such port is left, or when ctx ends.
func (d *Drainer) retireSparedPorts(ctx context.Context) {
	for hasSpared := true; hasSpared && ctx.Err() == nil; {
		tasks.Pause(ctx, members.DrainInterval)
		_, hasSpared = d.retirePorts(ctx)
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
