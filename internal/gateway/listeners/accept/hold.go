package accept

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// UpgradeGrace is the longest time for which a binary upgrade holds new requests while those in flight finish. It is
// also the time that TLS handshakes get to complete.
const UpgradeGrace = time.Second

// An Upgrade provides the listener operations that the old process needs for a binary upgrade.
type Upgrade struct{ *Listeners }

// Holds reports whether the requests on t wait during an [Upgrade.Hold]. HTTP/2 requests are served at once, because
// their connections cannot be transferred to the new process.
func (ls *Listeners) Holds(t session.Transport) bool {
	_, shared := streamOf(t)
	return !shared
}

// HTTP2Conns returns the number of open HTTP/2 connections, none of which can be transferred to the new process.
func (ls *Listeners) HTTP2Conns() (n int) {
	for _, w := range ls.streams {
		n += w.Count()
	}
	return n
}

// HoldClients leaves new connections in the listen queue until release is called. Reverse tunnels have no such queue
// and keep delivering clients, so TLS handshakes are deferred too: the new process can begin one, but not continue it.
func (ls Upgrade) HoldClients() (release func()) {
	ls.deferring.Store(true)
	resume := ls.Engine.HoldAccept()
	return func() {
		ls.deferring.Store(false)
		resume()
	}
}

// AwaitHandshakes waits until no TLS handshake is in progress, or until ctx ends. Call it after [Upgrade.HoldClients].
// It also waits until at most late HTTP/2 connections are open, since some may have negotiated HTTP/2 just before the
// hold.
func (ls Upgrade) AwaitHandshakes(ctx context.Context, late int) {
	for ctx.Err() == nil && (ls.Engine.Shaking() > 0 || ls.HTTP2Conns() > late) {
		ls.leaveHTTP2()
		tasks.Pause(ctx, time.Millisecond)
	}
}

// Freeze calls [engine.Engine.Freeze] at a moment when no TLS handshake is in progress. Once ctx has ended, it freezes
// the loops regardless.
func (ls Upgrade) Freeze(ctx context.Context, late int, steps ...func(*engine.Loop)) (thaw func(), ok bool) {
	for {
		ls.AwaitHandshakes(ctx, late)
		last := ctx.Err() != nil
		var inHandshake atomic.Bool // a handshake has started since AwaitHandshakes returned
		all := []func(*engine.Loop){func(*engine.Loop) {
			if !last && ls.Engine.Shaking() > 0 {
				inHandshake.Store(true)
			}
		}}
		for _, step := range steps {
			all = append(all, func(l *engine.Loop) {
				if !inHandshake.Load() {
					step(l)
				}
			})
		}
		if thaw, ok = ls.Engine.Freeze(all...); !ok || !inHandshake.Load() {
			return thaw, ok
		}
		thaw()
	}
}

// AvoidHTTP2 makes new TLS connections negotiate HTTP/1.1, if their clients support it, until undo is called.
func (ls Upgrade) AvoidHTTP2() (undo func()) {
	ls.holding.Store(true)
	return func() { ls.holding.Store(false) }
}

// LeaveHTTP2 sends GOAWAY on the HTTP/2 connections that have not had one, and returns how many are open.
func (ls Upgrade) LeaveHTTP2() int { return ls.leaveHTTP2() }

// IsFlushingHTTP2 reports whether an HTTP/2 client has not yet received all of a complete response.
func (ls Upgrade) IsFlushingHTTP2() bool {
	return slices.ContainsFunc(ls.streams, func(w *h2server.Worker) bool { return w.Unfinished() > 0 })
}

// Hold makes new HTTP/1 requests to HTTP services wait on the loops until release is called.
func (ls Upgrade) Hold() (release func()) {
	hold := func(on bool) {
		for _, w := range ls.Workers {
			w.Hold(on)
		}
	}
	hold(true)
	return func() { hold(false) }
}

// execve closes each socket that the new process does not inherit with a FIN, and drops the data that the gateway has
// queued for it. A partial response could then look complete, and a complete one would be truncated. So these
// connections are ended explicitly beforehand.

// needsEnd reports whether c, which is not in the snapshot, must be ended before execve. The remaining connections lead
// to backends, and are idle, unused, or carry a request that the new process repeats.
func needsEnd(c *engine.Conn, h engine.Handler) bool {
	return !c.Closing() && (c.Accepted() || front.IsClosing(h))
}

// EndLeftovers ends the connections of l that p has not saved. One that is known to be between two messages is closed
// after its queued data, and any other is reset.
func (p *Passage) EndLeftovers(l *engine.Loop) {
	taken := p.taken()
	l.Conns(func(fd int, c *engine.Conn, h engine.Handler) {
		switch t, _, idle := front.Replayable(h); {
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

// EvictHTTP2 ends the HTTP/2 connections of l. It must be called on l.
func (ls Upgrade) EvictHTTP2(l *engine.Loop) { ls.streams[l.Index()].Evict() }
