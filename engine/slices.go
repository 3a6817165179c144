//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import "math"

// perTurn is the number of conns that a long job handles in one turn: about 5 ms if each costs a write or a close.
const perTurn = 256

// deferred is the work that a loop spreads over turns, so that no turn grows with the number of conns.
type deferred struct {
	firing  bool               // Loop.fire is posted
	unswept map[*Conn]progress // what the sweep under way has yet to check; nil between sweeps
	ends    int                // conns whose peers' ends were read at once since readSomeEnded last ran
	ended   []*Conn            // those that wait for readSomeEnded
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
// after a mass disconnect the remaining clients would wait for all those closes. Queueing an event costs next to nothing.
func (l *Loop) readEnded(c *Conn) {
	d := &l.deferred
	if len(d.ended) == 0 && d.ends < perTurn {
		d.ends++
		l.read(c, true)
		return
	}
	c.flags |= flagReadLater
	if d.ended = append(d.ended, c); len(d.ended) == 1 {
		l.Post(l.readSomeEnded)
	}
}

// readSomeEnded reads one turn's share of the queued conns, and posts itself for the rest.
func (l *Loop) readSomeEnded() {
	d := &l.deferred
	defer func() {
		if len(d.ended) > 0 {
			l.Post(l.readSomeEnded)
		} else {
			d.ends, d.ended = 0, nil
		}
	}()
	for range min(l.Budget(), len(d.ended)) {
		c := d.ended[0]
		d.ended[0], d.ended = nil, d.ended[1:]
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
