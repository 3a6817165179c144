package accept

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/tasks"
)

// HandoverGrace is how long requests in flight have to end before the process is
// replaced, and then TLS handshakes.
const HandoverGrace = time.Second

// A Handover is what the old process does with its listeners in a reload.
type Handover struct{ *Listeners }

// Holds reports whether a request for a page waits on its loop. One over HTTP/2 cannot go on in
// the new process, so it is answered before.
func (ls *Listeners) Holds(t session.Transport) bool {
	if !ls.holding.Load() {
		return false
	}
	_, shared := streamOf(t)
	return !shared
}

// Answering is the number of connections that cannot go on in the new process and have
// not been answered: those that net/http has, those over HTTP/2, and those with a page under way that could
// not begin anew.
func (ls *Listeners) Answering() int {
	n := int(ls.Engine.Away())
	for _, w := range ls.Workers {
		n += w.Answering()
	}
	for _, w := range ls.streams {
		n += w.Count()
	}
	return n
}

// AwaitHandshakes returns when no TLS handshake is under way, or with ctx. No client may be accepted meanwhile. More
// connections than late are being answered if some have agreed on HTTP/2 just before the hold.
func (ls Handover) AwaitHandshakes(ctx context.Context, late int) {
	for ctx.Err() == nil && (ls.Engine.Shaking() > 0 || ls.Answering() > late) {
		ls.leaveHTTP2()
		tasks.Pause(ctx, time.Millisecond)
	}
}

// Freeze is [engine.Engine.Freeze] at a moment in which no TLS handshake is under way, if there is one before ctx ends.
func (ls Handover) Freeze(ctx context.Context, late int, steps ...func(*engine.Loop)) (thaw func(), ok bool) {
	for {
		ls.AwaitHandshakes(ctx, late)
		last := ctx.Err() != nil
		var shaking atomic.Bool // clients have begun to speak since
		all := []func(*engine.Loop){func(*engine.Loop) {
			if !last && ls.Engine.Shaking() > 0 {
				shaking.Store(true)
			}
		}}
		for _, step := range steps {
			all = append(all, func(l *engine.Loop) {
				if !shaking.Load() {
					step(l)
				}
			})
		}
		if thaw, ok = ls.Engine.Freeze(all...); !ok || !shaking.Load() {
			return thaw, ok
		}
		thaw()
	}
}

// Hold has requests for net/http wait on the loops until release is called, and waits for those under way.
// Clients over HTTP/2 leave in order and come back, as do the operators whose streams end by leave. Nobody else
// notices anything.
func (ls Handover) Hold(ctx context.Context, leave func()) (release func()) {
	ls.holding.Store(true)
	leave()
	ctx, cancel := context.WithTimeout(ctx, HandoverGrace)
	defer cancel()
	for ctx.Err() == nil && ls.Answering() > 0 {
		ls.leaveHTTP2()
		tasks.Pause(ctx, 5*time.Millisecond)
	}
	return func() { ls.holding.Store(false) }
}
