package reverse

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"
)

// An outerIdleConn is a connection on which an inner gateway has bound a name by SOCKS, and awaits one client. It moves
// to whichever loop has a client for it, and then becomes a [dedicatedTunnel].
type outerIdleConn struct {
	pinger
	shard   *outerShard
	name    *OuterName
	peer    Peer
	suspect bool    // the connection may be dead, and gets no client until it answers a Ping
	waiter  *waiter // the client that has been offered on this connection, or nil
}

const (
	maxIdleConns = 1024 // per name and loop
	// offerTimeout bounds the wait for the Pong by which an inner gateway confirms that it has received a client. It
	// doubles each time the same client is offered again, in case the round trip is merely long.
	offerTimeout = 600 * time.Millisecond
	// refillGrace is how long a used connection still counts as a tunnel, while the inner gateway replaces it.
	refillGrace = time.Second
)

var errUnexpectedData = errors.New("bytes on a tunnel that has no client")

func (sh *outerShard) addIdle(conn *tunnelConn, n *OuterName, p Peer) {
	if len(sh.queues[n.index].idle) >= maxIdleConns {
		conn.shutdown()
		return
	}
	sh.outer.tunnelAdded(n)
	(&outerIdleConn{pinger: pinger{conn: conn}, name: n, peer: p}).enqueue(sh)
}

func (c *outerIdleConn) enqueue(sh *outerShard) {
	q := &sh.queues[c.name.index]
	c.shard, q.idle = sh, append(q.idle, c)
	c.name.perLoop[sh.loop.Index()].idle.Add(1)
	c.attach(c.conn, c, sh.idleTimeout())
	sh.dispatch(c.name)
}

func (c *outerIdleConn) dequeue() {
	q := &c.shard.queues[c.name.index]
	q.idle = slices.DeleteFunc(q.idle, func(other *outerIdleConn) bool { return other == c })
	c.name.perLoop[c.shard.loop.Index()].idle.Add(-1)
}

func (c *outerIdleConn) uncount() { c.shard.outer.tunnelRemoved(c.name, c.peer.Addr.Addr(), Unbound) }

// newestIdle returns the usable idle connection that is least likely to be dead, or nil.
func (q *waitQueue) newestIdle() *outerIdleConn {
	for _, c := range slices.Backward(q.idle) {
		if !c.suspect {
			return c
		}
	}
	return nil
}

// rebalanceIdle moves idle connections to the loops that have waiting clients. If this loop has waiting clients, it
// asks the other loops for idle connections.
func (sh *outerShard) rebalanceIdle(n *OuterName) {
	q := &sh.queues[n.index]
	if q.waiters.Len() == 0 && len(q.idle) == 0 {
		return
	}
	shards := sh.outer.shards
	first := rand.IntN(len(shards)) // start at a random loop, so that the last loops are not starved
	for offset := range shards {
		i := (first + offset) % len(shards)
		other := shards[i]
		if other == sh {
			continue
		}
		if q.waiters.Len() > 0 && n.perLoop[i].idle.Load() > 0 {
			other.loop.Post(func() { other.rebalanceIdle(n) })
		}
		for needed := n.perLoop[i].waiters.Load(); needed > 0 && q.newestIdle() != nil; needed-- {
			c := q.newestIdle()
			c.dequeue()
			c.conn.moveTo(other.loop, func() { c.enqueue(other) }, c.uncount)
		}
	}
}

// offer announces a client to the inner gateway. SOCKS does not acknowledge the announcement, so on a WebSocket the
// Pong for a Ping serves as the acknowledgement. On a raw connection the offer counts as accepted at once.
func (c *outerIdleConn) offer(w *waiter) {
	c.dequeue()
	c.shard.loop.After(refillGrace, c.uncount)
	c.waiter = w
	early := w.startOffer(c)
	c.conn.write(clientReply(w.client).append(nil))
	if !c.conn.webSocket {
		c.conn.write(early)
		c.conn.Verify()            // the kernel closes the connection soon if the peer is gone
		c.shard.loop.Post(func() { // defer the activation, because the service may still be inside Dial
			if c.conn.handler == c {
				c.activate()
			}
		})
		return
	}
	c.conn.ping()
	if len(early) > 0 && !c.name.Datagrams {
		c.conn.write(early)
	} else {
		w.sentEarly = 0
	}
	c.conn.SetTimeout(offerTimeout << min(w.offers-1, 8))
}

// cancelOffer implements [offer].
func (c *outerIdleConn) cancelOffer() { c.conn.discard() }

// activate turns the connection into the tunnel of the client that it was offered.
func (c *outerIdleConn) activate() *dedicatedTunnel {
	t := c.shard.newDedicated(c.conn, &c.name.Name, c.peer)
	t.client = c.waiter.conn
	c.waiter.connect(t)
	return t
}

func (c *outerIdleConn) handlePong() {
	if c.waiter != nil {
		c.activate()
		return
	}
	c.pinger.handlePong()
	if c.suspect {
		c.suspect = false
		c.shard.dispatch(c.name)
	}
}

// Data implements [session.Handler].
func (c *outerIdleConn) Data(p []byte) {
	if c.waiter != nil {
		c.activate().Data(p)
	} else if len(p) > 0 {
		c.conn.fail(errUnexpectedData)
	}
}

// Timeout implements [session.Handler]. After an unanswered offer, the other idle connections are probably dead too.
func (c *outerIdleConn) Timeout() {
	if c.waiter == nil {
		c.pinger.Timeout()
		return
	}
	c.shard.probeIdle(c.name)
	for _, sh := range c.shard.outer.shards {
		if sh != c.shard {
			sh.loop.Post(func() { sh.probeIdle(c.name) })
		}
	}
	c.Closed(nil)
}

func (sh *outerShard) probeIdle(n *OuterName) {
	for _, c := range sh.queues[n.index].idle {
		if !c.suspect && c.conn.webSocket {
			c.suspect, c.awaitsPong = true, true
			c.conn.ping()
			c.conn.SetTimeout(8 * offerTimeout)
		}
	}
}

// EOF implements [session.Handler].
func (c *outerIdleConn) EOF() {
	c.conn.shutdown()
	c.Closed(nil)
}

// Closed implements [session.Handler].
func (c *outerIdleConn) Closed(error) {
	if c.waiter == nil {
		c.dequeue()
		c.uncount()
		return
	}
	c.waiter.requeue()
	c.shard.dispatch(c.name)
}
