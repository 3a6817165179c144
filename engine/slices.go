//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"math"

	"github.com/kzfast/kzfast/internal/util/paged"
)

// perTurn is the number of conns that a long job handles in one turn: about 5 ms if each costs a write or a close.
const perTurn = 256

// deferred is the work that a loop spreads over turns, so that no turn grows with the number of conns.
type deferred struct {
	firing  bool               // Loop.fire is posted
	unswept map[*Conn]progress // what the sweep under way has yet to check; nil between sweeps
	ends    int                // conns whose peers' ends were read at once since readSomeEnded last ran
	ended   paged.List[*Conn]  // those for readSomeEnded,
	read    int                // which has read so many of them
}

// Budget is the number of conns that a long job may handle in this turn, before it posts itself for the rest. It has no
// limit during [Engine.Freeze], so that all jobs are finished before a snapshot. Loop only.
func (l *Loop) Budget() int {
	if l.still {
		return math.MaxInt
	}
	return perTurn
}

// readEnded reads a conn whose peer has ended, or queues it if many have. The poller reports events in their order, so
// after a mass disconnect the remaining clients would wait for all those closes. Queueing an event costs next to
// nothing.
func (l *Loop) readEnded(c *Conn) {
	d := &l.deferred
	if d.ended.Len() == 0 && d.ends < perTurn {
		d.ends++
		l.read(c, true)
		return
	}
	c.flags |= flagReadLater
	d.ended.Append(c)
	if d.ended.Len() == 1 {
		l.Post(l.readSomeEnded)
	}
}

// readSomeEnded reads one turn's share of the queued conns, and posts itself for the rest.
func (l *Loop) readSomeEnded() {
	d := &l.deferred
	defer func() {
		if d.read < d.ended.Len() {
			l.Post(l.readSomeEnded)
		} else {
			d.ends, d.read, d.ended = 0, 0, paged.List[*Conn]{}
		}
	}()
	for range min(l.Budget(), d.ended.Len()-d.read) {
		place := d.ended.At(d.read)
		c := *place
		*place, d.read = nil, d.read+1
		l.readDeferred(c)
	}
}

// WalkConns is [Loop.Conns] for a loop that serves clients: it visits a few hundred conns at once and as many in each
// later turn, and then calls done. A conn that comes meanwhile may or may not be visited. Loop only.
func (l *Loop) WalkConns(fn func(c *Conn, h Handler), done func()) {
	place, fd := 0, 0
	next := func() *Conn {
		for place < len(l.carried) {
			if place++; l.carried[place-1] != nil {
				return l.carried[place-1].c
			}
		}
		at := l.own.next(fd)
		if at < 0 {
			return nil
		}
		fd = at + 1
		return l.engine.table.get(at)
	}
	var step func()
	step = func() {
		ended := false
		defer func() {
			if ended {
				done()
			} else {
				l.Post(step)
			}
		}()
		for n := l.Budget(); n > 0 && !ended; n-- {
			c := next()
			if ended = c == nil; !ended {
				fn(c, c.topHandler())
			}
		}
	}
	step()
}
