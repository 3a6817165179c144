package upgrade

import (
	"context"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// maxFinishTime bounds the wait of an upgrade for requests, whatever kz:drain.timeout is: kzfast reload and the
	// systemd unit wait 60 s for the whole upgrade.
	maxFinishTime = 40 * time.Second
	// maxCallTime bounds the wait for the last gRPC calls, during which new connections stay in the listen queue. It is
	// well below the connect timeout of gRPC clients, which is 20 s.
	maxCallTime = 4 * time.Second
	// finishPoll is how often an upgrade checks whether the requests have ended.
	finishPoll = 5 * time.Millisecond
)

// finishRequests sends GOAWAY on all HTTP/2 connections, and gives the requests that cannot survive a binary upgrade up
// to kz:drain.timeout to finish. New clients are still served, but TLS negotiates HTTP/1.1 with them until undo is
// called.
func (u *upgrader) finishRequests(ctx context.Context) (undo func()) {
	undo = u.sockets.AvoidHTTP2()
	began, timeout := time.Now(), u.finishTime()
	wait, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// findUnfinished misses some HTTP/2 requests, such as those that wait for a login. They get a short grace period,
	// and so do endless streams such as those of a broadcast.
	goAwayAt, servesGRPC := time.Time{}, u.servesGRPC()
	http2 := func() bool {
		// A gRPC client reconnects with HTTP/2 at once, so it gets GOAWAY less often.
		if !servesGRPC || time.Since(goAwayAt) >= accept.UpgradeGrace {
			goAwayAt = time.Now()
			u.sockets.LeaveHTTP2()
		}
		if u.Listeners.HTTP2Conns() <= 0 {
			return false
		}
		return time.Since(began) < accept.UpgradeGrace || u.sockets.IsFlushingHTTP2()
	}
	short := accept.UpgradeGrace
	if servesGRPC {
		short = maxCallTime
	}
	for round := began; wait.Err() == nil; round = time.Now() {
		open := u.findUnfinished(ctx)
		if n := open.count(); n > 0 {
			u.Log.Info("upgrade waits for requests", "requests", n, "timeout", (timeout - time.Since(began)).Round(time.Second))
		}
		u.awaitUnfinished(wait, open, http2)
		open.addTo(u.overdue)
		if time.Since(round) < short { // The requests are short, so the later steps leave enough time for any new ones.
			break
		}
	}
	return undo
}

func (u *upgrader) finishTime() time.Duration {
	return min(max(u.Config.Gateway.DrainTimeout, accept.UpgradeGrace), maxFinishTime)
}

// finishCalls stops accepting connections, and waits for the remaining gRPC calls before a binary upgrade. gRPC clients
// cannot fall back to HTTP/1.1, so new calls keep coming for as long as connections are accepted.
func (u *upgrader) finishCalls(ctx context.Context) {
	u.holdClients()
	wait, cancel := context.WithTimeout(ctx, min(u.finishTime(), maxCallTime))
	defer cancel()
	for again := true; again && wait.Err() == nil; { // A client may start a call before it has seen the GOAWAY.
		u.sockets.LeaveHTTP2()
		open := u.findUnfinished(ctx)
		again = open.count() > 0
		u.awaitUnfinished(wait, open, func() bool { return false })
	}
}

// holdRequests makes new requests wait until release is called, and ends the Command Center's event streams. Requests
// that no snapshot can hold get [accept.UpgradeGrace] to finish, unless finishRequests has already waited for them.
func (u *upgrader) holdRequests(ctx context.Context) (release func()) {
	releaseSockets, began := u.sockets.Hold(), time.Now()
	u.Management.CancelCenterRequests()
	wait, cancel := context.WithTimeout(ctx, accept.UpgradeGrace)
	defer cancel()
	others := func() bool {
		if u.Management.HasCenterRequests() {
			return true
		}
		openHTTP2 := u.sockets.LeaveHTTP2()
		return openHTTP2 > 0 && time.Since(began) < reload.CloseGrace
	}
	u.awaitUnfinished(wait, u.findUnfinished(ctx), others)
	return func() {
		u.Management.AllowCenterRequests()
		releaseSockets()
	}
}

// unfinished lists the HTTP requests in flight that cannot survive a binary upgrade, which therefore waits for them.
type unfinished struct {
	requests [][]eviction // requests has a list of requests for each loop.
}

func (u *unfinished) count() int {
	n := 0
	for _, list := range u.requests {
		n += len(list)
	}
	return n
}

func (u *unfinished) addTo(ids map[uint32]bool) {
	for _, d := range slices.Concat(u.requests...) {
		ids[d.id] = true
	}
}

// findUnfinished lists the HTTP requests in flight that the snapshot cannot hold. It omits those
// for which an earlier wait has timed out.
func (u *upgrader) findUnfinished(ctx context.Context) *unfinished {
	open := &unfinished{requests: make([][]eviction, len(u.Workers))}
	// The walk fails only if a loop has stopped, which freezeLoops reports.
	_ = session.WalkAll(context.WithoutCancel(ctx), u.Workers, func(w *session.Worker, c session.Session) bool {
		if !session.IsRequest(c) {
			return true
		}
		if _, why := reload.SnapshotSession(w, c, &accept.Passage{Version: u.version}); why != nil {
			if d := newEviction(w, c, why); !u.overdue[d.id] {
				open.requests[w.Index] = append(open.requests[w.Index], d)
			}
		}
		return true
	})
	return open
}

// awaitUnfinished removes requests from open as they end. It returns when open is empty and busy reports false, or when
// ctx ends.
func (u *upgrader) awaitUnfinished(ctx context.Context, open *unfinished, busy func() bool) {
	for ctx.Err() == nil {
		isBusy := busy()
		if !isBusy && open.count() == 0 {
			return
		}
		tasks.Pause(ctx, finishPoll)
		for i, w := range u.Workers {
			if len(open.requests[i]) > 0 {
				onLoop(ctx, w, func() { open.requests[i] = withoutEnded(w, open.requests[i]) })
			}
		}
	}
}
