package reverse

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// An innerIdleConn has sent a SOCKS BIND and awaits two replies: the first confirms the name, and the second announces
// a client and turns the connection into a [dedicatedTunnel].
type innerIdleConn struct {
	pinger
	stepReader
	shard    *innerShard
	name     *InnerName
	endpoint Endpoint
	boundAt  time.Time // when the first reply arrived; zero until then
}

const (
	// backlogDelay detects a backlog: if the SOCKS reply that announces a client arrives within this time of the reply
	// that confirms the BIND, the client was already waiting.
	backlogDelay = 20 * time.Millisecond
	maxExtraIdle = 256 // the most additional idle connections that are opened during a burst of clients
)

// assignIdle makes conn an idle connection of the name that needs one most. It reports false if no name needs one.
func (c *connector) assignIdle(conn *tunnelConn, e *endpointState) bool {
	for _, n := range c.inner.opts.Names {
		if len(n.Keys) > 0 { // a plain SOCKS handshake cannot prove a key, so refuse the name
			c.bindRefused(e, n, unprovenKey)
		}
	}
	_, n := e.idleShortfall(c.inner)
	if n == nil {
		return false
	}
	e.pool(n).size++
	idle := &innerIdleConn{shard: c.nextShard(), name: n, endpoint: e.Endpoint}
	conn.moveTo(idle.shard.loop, func() {
		idle.start(conn)
		conn.write(socksMessage{code: commandBind, uri: n.RawURI, port: n.Port}.append(nil))
	}, func() { idle.leavePool(func(*connector, *endpointState, *idlePool) {}) })
	return true
}

func (c *connector) bindRefused(e *endpointState, n *InnerName, reason string) {
	p := e.pool(n)
	p.bound, p.refused, p.refusals = false, reason, p.refusals+1
	p.retryAt = time.Now().Add(retryDelay(p.refusals, c.inner.opts.MaxBackoff))
	if c.inner.log.allow("refused", n.URI, reason) {
		c.inner.log.Warn("name refused", "name", n.Label, "addr", e.At.String(), "reason", reason)
	}
}

func (ic *innerIdleConn) start(conn *tunnelConn) {
	ic.shard.idle[ic], ic.step = struct{}{}, ic.readReply
	ic.attach(conn, ic, ic.shard.idleTimeout())
	if ic.boundAt.IsZero() {
		conn.SetTimeout(handshakeTimeout)
	}
}

// leavePool makes the connector remove the connection from its pool's count, and then run fn.
func (ic *innerIdleConn) leavePool(fn func(*connector, *endpointState, *idlePool)) {
	ic.shard.inner.notify(func(c *connector) {
		e := c.endpoint(ic.endpoint)
		e.pool(ic.name).size--
		fn(c, e, e.pool(ic.name))
	})
}

// Data implements [session.Handler].
func (ic *innerIdleConn) Data(p []byte) {
	ic.handlePong()
	ic.feed(ic.conn, p)
}

// handlePong restarts the inactivity timer once the BIND has been confirmed. Until then, the handshake timeout keeps
// running.
func (ic *innerIdleConn) handlePong() {
	if !ic.boundAt.IsZero() {
		ic.pinger.handlePong()
	}
}

func (ic *innerIdleConn) readReply(p []byte) (int, error) {
	m, n, err := parseSOCKS(p)
	switch {
	case n == 0:
	case m.code != replySuccess:
		ic.handleRefusal(m.code)
	case ic.boundAt.IsZero():
		ic.handleBound()
	default:
		ic.activate(m, p[n:])
	}
	return n, err
}

func (ic *innerIdleConn) handleRefusal(code byte) {
	reason := fmt.Sprintf("the outer gateway returned SOCKS code %d; check its log", code)
	switch code {
	case replyUnknownName:
		reason = "no service of the outer gateway connects to " + ic.name.RawURI + "; use the same URI on both sides"
	case replyNotAllowed:
		reason = "the outer gateway does not allow this gateway to bind " + ic.name.RawURI + "; read its log"
	}
	delete(ic.shard.idle, ic)
	ic.conn.shutdown()
	ic.leavePool(func(c *connector, e *endpointState, _ *idlePool) {
		e.failures = 0
		c.bindRefused(e, ic.name, reason)
	})
}

func (ic *innerIdleConn) handleBound() {
	ic.boundAt = time.Now()
	ic.attach(ic.conn, ic, ic.shard.idleTimeout())
	ic.shard.inner.notify(func(c *connector) {
		e := c.endpoint(ic.endpoint)
		p := e.pool(ic.name)
		if !p.bound && c.inner.log.allow("bound", e.At.String(), ic.name.URI) {
			c.inner.log.Info("name bound", "name", ic.name.Label, "addr", e.At.String())
		}
		p.bound, p.refused, p.refusals = true, "", 0
		e.failures, c.lastErr = 0, nil
	})
}

// activate turns the connection into a tunnel for the client that m announces. If that client had to wait, others are
// probably waiting too, so two new idle connections replace this one. The pool thus doubles with each round trip.
func (ic *innerIdleConn) activate(m socksMessage, early []byte) {
	sh, backlog := ic.shard, time.Since(ic.boundAt) < backlogDelay
	delete(sh.idle, ic)
	ic.leavePool(func(_ *connector, _ *endpointState, p *idlePool) {
		if backlog {
			p.extra, p.extraAt = min(p.extra+1, maxExtraIdle), time.Now()
		}
	})
	t := sh.newDedicated(ic.conn, &ic.name.Name, Peer{})
	t.client = sh.loop.Carry(t)
	ic.name.accept(t.client, m.client(ic.endpoint.At))
	if len(early) > 0 {
		t.Data(early)
	}
}

// Timeout implements [session.Handler]. If the BIND has not been confirmed yet, it fails the connection without a ping.
func (ic *innerIdleConn) Timeout() {
	ic.awaitsPong = ic.awaitsPong || ic.boundAt.IsZero()
	ic.pinger.Timeout()
}

// EOF implements [session.Handler].
func (ic *innerIdleConn) EOF() {
	ic.conn.shutdown()
	ic.Closed(nil)
}

// Closed implements [session.Handler]. A connection that closes early counts as a failure, so that redials back off.
func (ic *innerIdleConn) Closed(err error) {
	delete(ic.shard.idle, ic)
	early := ic.boundAt.IsZero() || time.Since(ic.boundAt) < staleAge
	ic.leavePool(func(c *connector, e *endpointState, p *idlePool) {
		if in := c.inner; p.size == 0 && p.bound {
			p.bound = false
			if in.accepts(ic.name) && !in.stopped.Load() && in.log.allow("closed", e.At.String(), ic.name.URI) {
				in.log.reset("bound", e.At.String(), ic.name.URI)
				in.log.Warn("tunnel closed", "name", ic.name.Label, "addr", e.At.String(), "reason", outage.Reason(cmp.Or(err, io.EOF)))
			}
		}
		if early {
			e.recordFailure()
		}
	})
}
