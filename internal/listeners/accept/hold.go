package accept

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/h2server"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// UpgradeGrace is how long new requests wait at most for those in flight before the process is replaced, and how long TLS
// handshakes have to end.
const UpgradeGrace = time.Second

// An Upgrade is what the old process does with its listeners in a binary upgrade.
type Upgrade struct{ *Listeners }

// Holds reports whether the requests of t wait during a [Upgrade.Hold]. Those over HTTP/2 cannot go on in the new process,
// so they are served at once.
func (ls *Listeners) Holds(t session.Transport) bool {
	_, shared := streamOf(t)
	return !shared
}

// Answering is the number of HTTP/2 connections, none of which can go on in the new process.
func (ls *Listeners) Answering() (n int) {
	for _, w := range ls.streams {
		n += w.Count()
	}
	return n
}

// HoldClients leaves new connections in the listen queue until release is called. Reverse tunnels have no such queue and
// keep delivering clients, so TLS handshakes are deferred too: the new process can begin one, but not continue it.
func (ls Upgrade) HoldClients() (release func()) {
	ls.deferring.Store(true)
	resume := ls.Engine.HoldAccept()
	return func() {
		ls.deferring.Store(false)
		resume()
	}
}

// AwaitHandshakes returns when no TLS handshake is under way, or with ctx. It must follow [Upgrade.HoldClients]. More
// connections than late are being answered if some have agreed on HTTP/2 just before the hold.
func (ls Upgrade) AwaitHandshakes(ctx context.Context, late int) {
	for ctx.Err() == nil && (ls.Engine.Shaking() > 0 || ls.Answering() > late) {
		ls.leaveHTTP2()
		tasks.Pause(ctx, time.Millisecond)
	}
}

// Freeze is [engine.Engine.Freeze] at a moment in which no TLS handshake is under way, if there is one before ctx ends.
func (ls Upgrade) Freeze(ctx context.Context, late int, steps ...func(*engine.Loop)) (thaw func(), ok bool) {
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

// AvoidHTTP2 has new TLS connections agree on HTTP/1.1, if their clients speak it, until undo is called.
func (ls Upgrade) AvoidHTTP2() (undo func()) {
	ls.holding.Store(true)
	return func() { ls.holding.Store(false) }
}

// LeaveHTTP2 sends GOAWAY on the HTTP/2 connections that have not had one, and returns how many are open.
func (ls Upgrade) LeaveHTTP2() int { return ls.leaveHTTP2() }

// IsFlushingHTTP2 reports whether an HTTP/2 client has yet to take the end of a complete response.
func (ls Upgrade) IsFlushingHTTP2() bool {
	return slices.ContainsFunc(ls.streams, func(w *h2server.Worker) bool { return w.Unfinished() > 0 })
}

// Hold has new HTTP/1 requests for pages wait on the loops until release is called.
func (ls Upgrade) Hold() (release func()) {
	hold := func(on bool) {
		for _, w := range ls.Workers {
			w.Hold(on)
		}
	}
	hold(true)
	return func() { hold(false) }
}

// execve closes the sockets that the new process does not get with a FIN, and forgets what is queued for them. That would
// make half a response look complete, and cut a complete one. So each of them is ended before.

// needsEnd reports whether c, which is not in a snapshot, must not be left to execve. Other connections to backends are
// idle, have been sent nothing, or have a request that an older release repeats.
func needsEnd(c *engine.Conn, h engine.Handler) bool {
	return !c.Closing() && (c.Accepted() || front.IsClosing(h))
}

// EndLeftovers ends the connections of a loop that p does not take along: behind what is queued if they are known to be
// between two messages, and otherwise by a reset.
func (p *Passage) EndLeftovers(l *engine.Loop) {
	taken := p.taken()
	l.Conns(func(fd int, c *engine.Conn, h engine.Handler) {
		switch t, _, idle := front.Unanswered(h); {
		case taken[fd] || !needsEnd(c, h):
		case idle:
			t.Close()
		case front.IsClosing(h):
			c.Close()
		default:
			c.Abort()
		}
	})
}

// EvictHTTP2 ends the HTTP/2 connections of a loop, on that loop.
func (ls Upgrade) EvictHTTP2(l *engine.Loop) { ls.streams[l.Index()].Evict() }
