package backendrelay

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A peer sees only bytes, so it cannot end a WebSocket in order. It announces its departure instead, and the member that
// has the client acts on that.

const (
	// moveBatch is how many clients are asked to leave in one round of Run.
	moveBatch = 1000
	// stopMargin is how long before a peer's deadline the clients that it still carries are closed. It covers a round of
	// Run and the closing handshakes.
	stopMargin = 3 * time.Second
)

// CheckDrain returns an error if a drain of this member would leave a service without any path to its backends.
func (all *Services) CheckDrain() error {
	for _, s := range all.list {
		if s.Offer() || len(s.reachable()) == 0 {
			continue
		}
		var cutOff []string
		for _, p := range s.directory.list() {
			if slices.ContainsFunc(s.keys, p.offer.has) {
				cutOff = append(cutOff, p.ID)
			}
		}
		if len(cutOff) == 0 && s.State.links.Load() > 0 { // release 1.4.0 does not say that it is cut off
			cutOff = []string{"another member"}
		}
		if slices.Sort(cutOff); len(cutOff) > 0 {
			return fmt.Errorf("only this member reaches the backends of service %s, and it relays for %s, so all clients would be rejected; use --force to drain anyway",
				s.Config.Name, strings.Join(cutOff, ", "))
		}
	}
	return nil
}

// AnnounceStop tells the other members that this one cuts its links at the deadline. finishes is kz:drain.mode.
func (r *Relays) AnnounceStop(deadline time.Time, finishes bool) {
	r.stop.Store(&stop{deadline, finishes})
	r.wake()
}

// leavePeers takes clients off the carriers that drain, stop or have failed. Carriers are the members that have any.
func (all *Services) leavePeers(ctx context.Context, others []cluster.Other, carriers []netip.AddrPort) {
	var draining, stopping, due, failed []netip.AddrPort
	for _, o := range others {
		if !slices.Contains(carriers, o.Addr) {
			continue
		}
		switch p := all.relays.directory.at(o.Addr); {
		case !o.Online:
			// The kernel of a frozen member acknowledges everything, so only the cluster notices it. It gets as long to
			// return as a silent one.
			if !o.Left && all.SilenceTimeout > 0 && time.Since(o.Since) >= all.SilenceTimeout {
				failed = append(failed, o.Addr)
			}
		case p == nil || !p.draining:
		case !p.stop.deadline.IsZero() && time.Until(p.stop.deadline)-o.Skew < stopMargin:
			due = append(due, o.Addr)
		case !p.stop.deadline.IsZero() && !p.stop.finishes:
			stopping = append(stopping, o.Addr)
			fallthrough
		default:
			draining = append(draining, o.Addr)
		}
	}
	if len(draining) > 0 {
		session.MoveMatching(all.Workers(), moveBatch, func(c session.Session) bool { return upstream.CanLeaveRelay(c.Served(), draining) })
	}
	if len(stopping) > 0 {
		_, _ = session.SendBack(ctx, all.Workers(), moveBatch, func(c session.Session) bool { // fails only with ctx
			return upstream.CanGoDirect(c.Served(), stopping) && needsClose(c)
		})
	}
	if len(due) > 0 {
		session.CloseMatching(all.Workers(), wsproto.CodeServiceRestart, func(_ *session.Worker, c session.Session) bool {
			return upstream.IsRelayedThrough(c.Served(), due) && needsClose(c)
		})
	}
	if len(failed) > 0 {
		all.TimeOut(failed)
	}
}

// needsClose reports false for a request, which may still finish, and for a client that is handed over when its relay ends.
func needsClose(c session.Session) bool {
	pair := session.PairOf(c)
	isHandedOver := pair != nil && pair.OutlastsBackend()
	return !session.IsRequest(c) && !isHandedOver
}
