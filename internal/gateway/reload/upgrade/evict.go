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

// findUnsavable finds the sessions that cannot survive a binary upgrade, and appends them to lists, which is indexed by
// event loop. It skips HTTP requests, and sessions for whose ID match is false. The loops keep serving meanwhile.
func (u *upgrader) findUnsavable(ctx context.Context, lists [][]eviction, match func(id uint32) bool) {
	passages := make([]accept.Passage, len(lists))
	// The walk fails only if a loop has stopped, which freezeLoops reports.
	_ = session.WalkAll(context.WithoutCancel(ctx), u.Workers, func(w *session.Worker, c session.Session) bool {
		if about, _ := w.About(c); match(about.ID) && !session.IsRequest(c) {
			p := &passages[w.Index]
			p.Streams, p.Version = p.Streams[:0], u.version
			if _, why := reload.SnapshotSession(w, c, p); why != nil {
				lists[w.Index] = append(lists[w.Index], newEviction(w, c, why))
			}
		}
		return ctx.Err() == nil
	})
}

// closeUnsavable closes the listed sessions with a code that tells clients to reconnect, and counts them in closed by
// reason.
func (u *upgrader) closeUnsavable(ctx context.Context, lists [][]eviction, closed map[string]int) {
	for i, w := range u.Workers {
		for some := range slices.Chunk(lists[i], session.PerTurn) {
			onLoop(ctx, w, func() { evict(w, some, session.Evict, closed) })
		}
	}
	awaitEnd(ctx, u.Workers, lists, time.Now().Add(reload.CloseGrace))
}

// An eviction is a session that an upgrade has to close.
type eviction struct {
	session.Session
	id  uint32 // id distinguishes the session from a later one that reuses its memory.
	why *reload.Cause
}

// newEviction records that c has to be closed for the given cause.
func newEviction(w *session.Worker, c session.Session, why *reload.Cause) eviction {
	about, _ := w.About(c)
	return eviction{c, about.ID, why}
}

// state reports whether the session still exists (alive), and whether it also has not begun to close (open).
func (d eviction) state(w *session.Worker) (alive, open bool) {
	about, alive := w.About(d.Session)
	alive = alive && about.ID == d.id
	return alive, alive && !about.Closing
}

// awaitEnd waits until the sessions of lists have ended, or until deadline.
func awaitEnd(ctx context.Context, loops []*session.Worker, lists [][]eviction, deadline time.Time) {
	for i, w := range loops {
		for len(lists[i]) > 0 && ctx.Err() == nil && time.Now().Before(deadline) {
			tasks.Pause(ctx, 5*time.Millisecond)
			onLoop(ctx, w, func() { lists[i] = withoutEnded(w, lists[i]) })
		}
	}
}

// withoutEnded removes from list the sessions that have ended. It runs on their loop.
func withoutEnded(w *session.Worker, list []eviction) []eviction {
	return slices.DeleteFunc(list, func(d eviction) bool {
		alive, _ := d.state(w)
		return !alive
	})
}

// evict calls end for each session in list that still exists. It counts those that were not already closing in closed,
// by reason. It must run on the event loop of w.
func evict(w *session.Worker, list []eviction, end func(session.Session), closed map[string]int) {
	for _, d := range list {
		alive, open := d.state(w)
		if open {
			closed[d.why.Reason]++
		}
		if alive {
			end(d.Session)
		}
	}
}

// onLoop runs fn on the loop of w, unless ctx has ended or the loop has stopped. fn is not running when onLoop returns.
func onLoop(ctx context.Context, w *session.Worker, fn func()) {
	if ctx.Err() == nil {
		_ = session.On(context.WithoutCancel(ctx), w, fn) // This fails only if the loop has stopped, which freezeLoops reports.
	}
}
