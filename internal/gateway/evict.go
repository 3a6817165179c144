package gateway

import (
	"context"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
	"github.com/kzfast/kzfast/wsproto"
)

// requestCut is the closeCause of a request that no snapshot can hold, and that has not finished in time. It has no close code.
var requestCut = closeCause{reason: "requests that took too long"}

// closeGrace is how long a reload waits for the closing handshakes of the WebSockets that it evicts.
const closeGrace = 100 * time.Millisecond

// snapshot describes a conversation for the new process, or says why that cannot continue it. The reload and its dry run
// both decide by it. Both results are nil if there is nothing to continue: the conversation is over, or it is a request
// that the new process serves from its beginning.
func snapshot(w *session.Worker, c session.Session, p *accept.Passage) (*session.Kept, *closeCause) {
	streams := len(p.Streams)
	p.Refused = ""
	k, ok := w.Keep(c, p)
	if ok && k != nil && k.What != nil {
		if k.Carrier == session.Requests { // upgraded or not
			k.Target, _ = front.TargetOf(c)
		}
		return k, nil
	}
	p.Streams = p.Streams[:streams]
	switch {
	case ok:
		return nil, nil
	case session.IsRequest(c):
		return nil, &requestCut
	case p.Refused != "":
		return nil, &closeCause{wsproto.CodeServiceRestart, p.Refused}
	}
	return nil, &closeCause{wsproto.CodeServiceRestart, k.Carrier.String()}
}

// An eviction is a conversation that a reload ends.
type eviction struct {
	session.Session
	id  uint32 // tells it from a later request that reuses its memory
	why *closeCause
}

// newEviction returns the entry for c, which cannot be continued.
func newEviction(w *session.Worker, c session.Session, why *closeCause) eviction {
	about, _ := w.About(c)
	return eviction{c, about.ID, why}
}

// state reports whether d has yet to end, and whether it has yet to be told to.
func (d eviction) state(w *session.Worker) (alive, open bool) {
	about, alive := w.About(d.Session)
	alive = alive && about.ID == d.id
	return alive, alive && !about.Closing
}

// awaitEnd waits until the conversations of lists have ended, or until deadline.
func awaitEnd(ctx context.Context, loops []*session.Worker, lists [][]eviction, deadline time.Time) {
	for i, w := range loops {
		for len(lists[i]) > 0 && ctx.Err() == nil && time.Now().Before(deadline) {
			tasks.Pause(ctx, 5*time.Millisecond)
			onLoop(ctx, w, func() { lists[i] = withoutEnded(w, lists[i]) })
		}
	}
}

// withoutEnded removes from list the conversations that have ended. It runs on their loop.
func withoutEnded(w *session.Worker, list []eviction) []eviction {
	return slices.DeleteFunc(list, func(d eviction) bool {
		alive, _ := d.state(w)
		return !alive
	})
}

// evict ends the conversations of list on their loop. It counts those that were not closing already.
func evict(w *session.Worker, list []eviction, end func(session.Session), closed map[string]int) {
	for _, d := range list {
		alive, open := d.state(w)
		if open {
			closed[d.why.reason]++
		}
		if alive {
			end(d.Session)
		}
	}
}

// onLoop runs fn on the loop of w, unless ctx has ended or the loop has stopped. fn is not running when onLoop returns.
func onLoop(ctx context.Context, w *session.Worker, fn func()) {
	if ctx.Err() == nil {
		_ = session.On(context.WithoutCancel(ctx), w, fn) // a stopped loop makes the freeze fail
	}
}
