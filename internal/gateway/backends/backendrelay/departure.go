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

// A member that relays a backend connection sees only bytes, so it cannot close a WebSocket gracefully. Instead it
// announces its shutdown, and the member to which the client is connected closes or moves the client.

const (
	// moveBatch is how many relayed clients are asked to reconnect in one iteration of [Services.Run].
	moveBatch = 1000
	// stopMargin is how long before the shutdown deadline of a relaying member the clients that still depend on it are
	// closed. It allows for one iteration of [Services.Run] and the closing handshakes.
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
		if len(cutOff) == 0 && s.State.links.Load() > 0 { // A member's announcement that it needs a relay may still be on its way.
			cutOff = []string{"another member"}
		}
		if slices.Sort(cutOff); len(cutOff) > 0 {
			return fmt.Errorf("only this member reaches the backends of service %s, and it relays for %s, so all clients would be rejected",
				s.Config.Name, strings.Join(cutOff, ", "))
		}
	}
	return nil
}

// AnnounceStop tells the other members that this one will close its relayed connections at the deadline. finishes is
// set if kz:drain.mode is finish.
func (r *Relays) AnnounceStop(deadline time.Time, finishes bool) {
	r.stop.Store(&stop{deadline, finishes})
	r.wake()
}

// leavePeers moves or closes the clients that are relayed through members that are draining, stopping or dead. carriers
// lists the members that currently relay for this one.
func (all *Services) leavePeers(ctx context.Context, others []cluster.Other, carriers []netip.AddrPort) {
	var draining, stopping, due, failed []netip.AddrPort
	for _, o := range others {
		if !slices.Contains(carriers, o.Addr) {
			continue
		}
		switch p := all.relays.directory.at(o.Addr); {
		case !o.Online:
			// The kernel of a frozen member still acknowledges packets, so only the cluster detects the failure. The
			// member gets the same timeout as an unresponsive backend.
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
		_, _ = session.SendBack(ctx, all.Workers(), moveBatch, func(c session.Session) bool { // SendBack fails only when ctx ends.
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

// needsClose reports whether the session c has to be closed before the member that relays it stops. HTTP requests are
// left to finish, and a client with kz:handover is moved to another backend instead.
func needsClose(c session.Session) bool {
	pair := session.PairOf(c)
	isHandedOver := pair != nil && pair.OutlastsBackend()
	return !session.IsRequest(c) && !isHandedOver
}
