package acme

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/tasks"
)

var errReceived = errors.New("another member has supplied the certificate")

// elect waits until this member may order a certificate for host. It fails with errReceived if another member supplies
// the certificate, or with errDeferred during a backoff. The caller must withdraw the claim in every case.
//
// A member sets a claim on the host, and wins if it then finds no other member's claim. So of two members that reach
// each other, at most one wins. If two claims conflict, the member with the higher rank withdraws. A claim disappears
// when its member stops. There is no quorum, so each side of a partition has a winner.
func (r *replica) elect(ctx context.Context, host string) error {
	if r.schedule(host).wait() > 0 {
		return errDeferred
	}
	if r.o.Ask == nil {
		return nil
	}
	allResponded := time.Now()
	r.setClaim(host, true)
	for claimed := true; ; {
		replies := r.poll(ctx, host)
		if r.get(host).unsaved {
			return errReceived
		}
		if r.schedule(host).wait() > 0 {
			return errDeferred
		}
		silent := slices.IndexFunc(replies, func(a reply) bool { return a.err != nil })
		if silent < 0 {
			allResponded = time.Now()
		}
		if claimed && !slices.ContainsFunc(replies, func(a reply) bool { return a.claim != "" }) {
			if silent < 0 {
				return nil
			}
			if time.Since(allResponded) >= patience {
				r.log.Warn("ordering a certificate although a member has not responded", "host", host, "member", replies[silent].member, "err", replies[silent].err)
				return nil
			}
		}
		claimed = !slices.ContainsFunc(replies, func(a reply) bool { return a.claim != "" && a.claim < r.rank })
		r.setClaim(host, claimed)
		if !tasks.Pause(ctx, retryDelay) {
			return ctx.Err()
		}
	}
}

// poll asks all members about host.
func (r *replica) poll(ctx context.Context, host string) []reply {
	r.polls <- struct{}{}
	defer func() { <-r.polls }()
	members, _, _ := r.board.sharers()
	return r.fetchAll(ctx, members, host)
}

// setClaim sets or withdraws this member's claim to order the certificate of host. A claim expires, so that a member
// whose disk hangs does not block the other members.
func (r *replica) setClaim(host string, claimed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if claimed {
		r.claims[host] = time.Now().Add(r.o.attemptLimit())
	} else {
		delete(r.claims, host)
	}
}
