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
