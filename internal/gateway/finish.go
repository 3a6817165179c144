package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/gateway/accept"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

const (
	// maxFinishTime bounds the wait of an upgrade for requests, whatever kz:drain.timeout is: kzfast reload and the systemd
	// unit wait 60 s for the whole upgrade.
	maxFinishTime = 40 * time.Second
	// finishPoll is how often an upgrade looks whether the requests have ended.
	finishPoll = 5 * time.Millisecond
)

// finishRequests sends GOAWAY on all HTTP/2 connections, and gives the requests that no snapshot can hold up to
// kz:drain.timeout to finish. The member serves on meanwhile: until undo is called, new TLS connections agree on HTTP/1.1.
func (g handover) finishRequests(ctx context.Context) (undo func()) {
	undo = g.sockets.AvoidHTTP2()
	began, timeout := time.Now(), min(max(g.cfg.Gateway.DrainTimeout, accept.HandoverGrace), maxFinishTime)
	wait, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// Some requests are not listed yet, such as those that wait for a login. Streams that never end by themselves, such as
	// those of a broadcast, are not worth more time than these.
	http2 := func() bool {
		return g.sockets.LeaveHTTP2() > 0 && (time.Since(began) < accept.HandoverGrace || g.sockets.IsFlushingHTTP2())
	}
	for round := began; wait.Err() == nil; round = time.Now() {
		open := g.findUnfinished(ctx, g.versionToWaitFor())
		if n := open.count(); n > 0 {
			g.log.Info("upgrade waits for requests", "requests", n, "timeout", (timeout - time.Since(began)).Round(time.Second))
		}
		g.awaitUnfinished(wait, open, http2)
		open.addTo(g.overdue)
		if time.Since(round) < accept.HandoverGrace { // more may have begun meanwhile, but holdRequests suffices for short ones
			break
		}
	}
	return undo
}

// versionToWaitFor is the snapshot version whose gaps are worth kz:drain.timeout. Version 1 holds no response in progress,
// and waiting for all of them would hold up every downgrade.
func (g handover) versionToWaitFor() byte {
	if g.version == 1 {
		return 2
	}
	return g.version
}

// holdRequests has new requests wait until goOn is called. Operators' streams end in order, and the requests that
// cannot be continued get [accept.HandoverGrace], unless they have had their time.
func (g handover) holdRequests(ctx context.Context) (goOn func()) {
	release, began := g.sockets.Hold(), time.Now()
	g.management.visits.end()
	wait, cancel := context.WithTimeout(ctx, accept.HandoverGrace)
	defer cancel()
	others := func() bool {
		return g.management.visits.active.Load() > 0 || g.sockets.LeaveHTTP2() > 0 && time.Since(began) < closeGrace
	}
	for again := true; again && wait.Err() == nil; { // in a downgrade, a request is lost from its response head on
		open := g.findUnfinished(ctx, g.version)
		again = open.count() > 0
		g.awaitUnfinished(wait, open, others)
	}
	return func() {
		g.management.visits.begin(g.lifetime.Ctx)
		release()
	}
}

// unfinished are requests that the new process could not continue.
type unfinished struct {
	visits [][]doomed // by loop
}

func (u *unfinished) count() int {
	n := 0
	for _, list := range u.visits {
		n += len(list)
	}
	return n
}

func (u *unfinished) addTo(ids map[uint32]bool) {
	for _, d := range slices.Concat(u.visits...) {
		ids[d.id] = true
	}
}

// findUnfinished lists them, without the overdue ones.
func (g handover) findUnfinished(ctx context.Context, version byte) *unfinished {
	u := &unfinished{visits: make([][]doomed, len(g.traffic.Sessions))}
	// A stopped loop makes the freeze fail.
	_ = session.WalkAll(context.WithoutCancel(ctx), g.traffic.Sessions, func(w *session.Worker, c session.Conversation) bool {
		if !session.IsRequest(c) {
			return true
		}
		if _, why := snapshot(w, c, &accept.Passage{Version: version}); why != nil {
			if d := doom(w, c, why); !g.overdue[d.id] {
				u.visits[w.Index] = append(u.visits[w.Index], d)
			}
		}
		return true
	})
	return u
}

// awaitUnfinished removes requests from u as they end. It returns when u is empty and busy reports false, or with ctx.
func (g handover) awaitUnfinished(ctx context.Context, u *unfinished, busy func() bool) {
	for ctx.Err() == nil && (busy() || u.count() > 0) {
		tasks.Pause(ctx, finishPoll)
		for i, w := range g.traffic.Sessions {
			if len(u.visits[i]) > 0 {
				onLoop(ctx, w, func() { u.visits[i] = withoutEnded(w, u.visits[i]) })
			}
		}
	}
}
