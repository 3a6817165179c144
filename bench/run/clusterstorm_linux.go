package run

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
)

// killUnderClients connects clients through the balancers and kills the victim, whose service is at addr. It returns how many
// clients the victim had, and how long the last of them took to get an echo from another member.
func killUnderClients(ctx context.Context, clients int, victim *process, addr string) (moved int, took time.Duration, err error) {
	const patience = time.Minute
	o := load.SwarmOptions{Host: conf.Front, Path: "/echo", Clients: clients, Cookies: true}
	for _, m := range conf.LocalMembers {
		o.Doors = append(o.Doors, netip.MustParseAddrPort(m.Balancer))
	}
	swarm, err := load.NewSwarm(o)
	if err != nil {
		return 0, 0, err
	}
	defer swarm.Close()
	if err := swarm.Enter(clients, patience); err != nil {
		return 0, 0, err
	}
	if moved = swarm.At(addr); moved == 0 {
		return 0, 0, fmt.Errorf("the balancers sent none of %d clients to %s", clients, addr)
	}
	began := time.Now()
	victim.signal(syscall.SIGKILL)
	back, err := swarm.Until(patience, func() bool { return ctx.Err() != nil || swarm.Inside() == clients && swarm.At(addr) == 0 })
	if err == nil && !back {
		err = fmt.Errorf("%d of %d clients are not back after %v", clients-swarm.Inside()+swarm.At(addr), moved, patience)
	}
	return moved, time.Since(began), cmp.Or(err, ctx.Err())
}
