package accept

import (
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
)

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
