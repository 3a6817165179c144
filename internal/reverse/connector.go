package reverse

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// A connector decides what an inner gateway dials, and what each new connection is used for. It runs on the first loop.
//
// Its goal is one link to each loop of each outer gateway. Behind a load balancer it cannot choose which gateway a dial
// reaches, so it dials until all known ones are connected, and then occasionally to discover new ones.
type connector struct {
	inner     *Inner
	loop      *engine.Loop
	started   bool
	endpoints map[Endpoint]*endpointState
	outers    map[string]*outerGateway // by instance ID
	members   []Member                 // the members of the outer cluster, from the last bind reply
	cursor    int                      // the round-robin position in the shards
	lastErr   error                    // the last dial error; reset when a name is bound or a link resumes

	peak   int // the highest len(outers) within peakMemory
	peakAt time.Time
}

const (
	peakMemory = 10 * time.Minute // how long a lost outer gateway is redialed with the short backoff
	maxOuters  = 256
	maxLoops   = 1024 // the most event loops of one outer gateway that get a link
)

// An outerGateway is the connector's record of a gateway to which it has links.
type outerGateway struct {
	Gateway
	loops     int
	endpoint  Endpoint // the endpoint through which it was last reached
	since     time.Time
	clustered bool // the gateway has reported other members of its cluster
	opened    bool // the gateway has accepted at least one of our names
	links     []*linkRef
}

// A linkRef is the connector's record of an [innerLink], which lives on another loop. That loop reads only id and
// shard.
type linkRef struct {
	id        string
	shard     *innerShard
	outer     *outerGateway
	outerLoop int
	misplaced bool // the outer gateway assigned the link to a different loop, although the requested loop exists
	needsConn bool
	results   []bindResult // from the last bind reply
}

// unlinkedLoops returns the loops of g that have no link.
func (g *outerGateway) unlinkedLoops() (loops []int) {
	var linked [maxLoops]bool
	for _, r := range g.links {
		if r.outerLoop >= 0 && r.outerLoop < maxLoops {
			linked[r.outerLoop] = true
		}
	}
	for i := range min(g.loops, maxLoops) {
		if !linked[i] {
			loops = append(loops, i)
		}
	}
	return loops
}

// closeSurplusLinks closes a duplicate link to a loop of g once the link carries no client. Duplicates remain when a
// reload reduces the number of g's loops.
func (g *outerGateway) closeSurplusLinks() {
	for i, ref := range g.links {
		replaces := func(r *linkRef) bool { return r.outerLoop == ref.outerLoop && !r.needsConn && len(r.results) > 0 }
		if !slices.ContainsFunc(g.links[:i], replaces) {
			continue
		}
		ref.shard.loop.Post(func() {
			if k := ref.shard.links[ref]; k != nil && len(k.streams) == 0 && k.isAlive() {
				k.close(errBye)
			}
		})
	}
}

// refresh runs on each tick. It updates the endpoints from DNS and the member list, and drops those that are not in
// use.
func (c *connector) refresh() {
	for _, e := range c.endpoints {
		e.resolved = false
	}
	opts := &c.inner.opts
	unknown := c.resolve(opts.Host, opts.Host)
	if unknown {
		c.dialFailed(Endpoint{Host: opts.Host, Address: opts.Host}, outage.ErrUnknownName)
	}
	for _, m := range c.missingMembers() {
		if opts.FollowMembers && m.Address != "" {
			c.resolve(m.Host, m.Address)
		}
	}
	for key, e := range c.endpoints {
		if !e.resolved && len(e.dialing) == 0 && !e.hasIdle() && !c.hasOuter(func(g *outerGateway) bool { return g.endpoint == key }) {
			delete(c.endpoints, key)
		}
	}
	for _, g := range c.outers {
		c.endpoint(g.endpoint) // keep the endpoint of a link restored by a reload, even if DNS no longer returns it
		g.closeSurplusLinks()
	}
	c.inner.redundant.Store(len(c.outers) > 0 && !c.hasOuter((*outerGateway).dependsOnUs))
	if len(c.outers) >= c.peak || time.Since(c.peakAt) > peakMemory {
		c.peak, c.peakAt = len(c.outers), time.Now()
	}
}

// dependsOnUs reports whether g may have a name that no other inner gateway serves.
func (g *outerGateway) dependsOnUs() bool {
	return slices.ContainsFunc(g.links, func(ref *linkRef) bool {
		return len(ref.results) == 0 || slices.ContainsFunc(ref.results, func(r bindResult) bool { return r.isBound() && !r.Others })
	})
}

// resolve adds the endpoints of an address, and reports whether the lookup has found none.
func (c *connector) resolve(host, address string) (unknown bool) {
	addrs, pending := c.inner.opts.Resolve(address)
	for _, addr := range addrs {
		c.endpoint(Endpoint{host, address, addr}).resolved = true
	}
	return len(addrs) == 0 && !pending
}

// endpoint returns the state of key, which it creates if necessary.
func (c *connector) endpoint(key Endpoint) *endpointState {
	if c.endpoints[key] == nil {
		c.endpoints[key] = &endpointState{Endpoint: key, dialing: make(map[*innerHandshake]struct{}), pools: make(map[*InnerName]*idlePool)}
	}
	return c.endpoints[key]
}

func (c *connector) hasOuter(match func(*outerGateway) bool) bool {
	for _, g := range c.outers {
		if match(g) {
			return true
		}
	}
	return false
}

// missingMembers returns the members of the outer cluster that should have a link and have none.
func (c *connector) missingMembers() []Member {
	opts := &c.inner.opts
	return slices.DeleteFunc(slices.Clone(c.members), func(m Member) bool {
		return !opts.FollowMembers && m.Host != opts.Host || c.hasOuter(func(g *outerGateway) bool { return g.Member == m.ID })
	})
}

// reconcile dials the connections that are missing, as far as the backoff of each endpoint allows.
func (c *connector) reconcile() {
	if !c.started || c.inner.stopped.Load() {
		return
	}
	missing := len(c.outers) < c.peak || len(c.missingMembers()) > 0
	for _, e := range c.endpoints {
		d := c.demandAt(e, missing)
		if d.resume+d.open == 0 {
			e.trimParked(0)
		}
		for range e.dialsDue(d, c.inner.opts.MaxBackoff) {
			c.dial(e)
		}
	}
}

func (c *connector) demandAt(e *endpointState, gatewayMissing bool) demand {
	d := demand{urgent: gatewayMissing || e.dedicated, discover: e.resolved && !e.hasIdle()}
	d.open, _ = e.idleShortfall(c.inner)
	for _, g := range c.outers {
		if g.endpoint != e.Endpoint {
			continue
		}
		d.open += len(g.unlinkedLoops())
		d.discover = d.discover && (gatewayMissing || !g.clustered) // no need to search if the cluster lists its members
		for _, ref := range g.links {
			if ref.needsConn {
				d.resume++
			}
		}
	}
	return d
}

func (c *connector) nextShard() *innerShard {
	c.cursor = (c.cursor + 1) % len(c.inner.shards)
	return c.inner.shards[c.cursor]
}

// assignLink uses conn, a new connection to an outer kzfast gateway, to resume a disconnected link or else to open a
// missing one. It reports false if no link to that gateway needs a connection.
func (c *connector) assignLink(conn *tunnelConn, e Endpoint, w *welcome) bool {
	g := c.outers[w.Instance]
	if g == nil {
		if len(c.outers) >= maxOuters {
			return false
		}
		g = &outerGateway{since: time.Now()}
		c.outers[w.Instance] = g
	}
	g.Gateway, g.loops = w.Gateway, min(max(w.Loops, 1), maxLoops)
	if i := slices.IndexFunc(g.links, func(r *linkRef) bool { return r.needsConn }); i >= 0 {
		ref := g.links[i]
		ref.needsConn, g.endpoint = false, e
		lost := func() { c.inner.notify(func(*connector) { ref.needsConn = true }) }
		conn.moveTo(ref.shard.loop, func() { ref.shard.resumeLink(ref, conn, e) }, lost)
		return true
	}
	loops := g.unlinkedLoops()
	if len(loops) == 0 {
		return false
	}
	ref := &linkRef{id: rand.Text(), shard: c.nextShard(), outer: g, outerLoop: loops[0]}
	g.links, g.endpoint = append(g.links, ref), e
	lost := func() { c.inner.notify(func(*connector) { c.removeLink(ref, 0, errBye) }) }
	conn.moveTo(ref.shard.loop, func() { ref.shard.openLink(ref, conn, e, w, loops[0]) }, lost)
	return true
}

// recordBindReply applies a bind reply that the link has verified, and logs what has changed.
func (c *connector) recordBindReply(ref *linkRef, reply *bindReply) {
	g, log := ref.outer, &c.inner.log
	g.loops, g.clustered = min(max(reply.Loops, 1), maxLoops), len(reply.Members) > 0
	if !ref.misplaced && reply.Loop != ref.outerLoop && ref.outerLoop < g.loops {
		ref.misplaced = true
		c.endpoint(g.endpoint).recordFailure() // the requested loop is still unlinked, and will be dialed again
	}
	ref.outerLoop = reply.Loop
	for _, r := range reply.Names {
		label := c.inner.names[r.Name].Label
		switch {
		case slices.ContainsFunc(ref.results, func(old bindResult) bool { return old.Name == r.Name && old.Refused == r.Refused }):
		case r.isBound():
			if !g.opened {
				g.opened = true
				log.Info("tunnel opened", "member", g.Member, "addr", g.endpoint.At.String(), "release", g.Release)
			}
			if log.allow("bound", g.Instance, r.Name) {
				log.Info("name bound", "name", label, "member", g.Member)
			}
		case log.allow("refused", r.Name, r.Refused):
			log.Warn("name refused", "name", label, "member", g.Member, "reason", r.Refused)
		}
	}
	ref.results = reply.Names
	if slices.ContainsFunc(ref.results, bindResult.isBound) {
		c.members = reply.Members[:min(len(reply.Members), maxOuters)]
		if !ref.misplaced {
			c.endpoint(g.endpoint).failures, c.lastErr = 0, nil
		}
	}
}

// A rejectedError is the reason why an outer gateway has refused all names.
type rejectedError string

func (r rejectedError) Error() string { return "refused: " + string(r) }

// removeLink forgets a closed link. If the link bound no name or closed soon after opening, its endpoint is charged
// with a failure, so that redials back off.
func (c *connector) removeLink(ref *linkRef, age time.Duration, err error) {
	g := ref.outer
	g.links = slices.DeleteFunc(g.links, func(other *linkRef) bool { return other == ref })
	e := c.endpoint(g.endpoint)
	switch {
	case slices.ContainsFunc(ref.results, bindResult.isBound):
		e.misses = 0
		if age < staleAge {
			e.recordFailure()
		}
	case len(ref.results) > 0:
		c.lastErr = rejectedError(ref.results[0].Refused) // recordBindReply has logged it
		e.recordFailure()
	default:
		c.dialFailed(e.Endpoint, err)
	}
	if len(g.links) > 0 || c.outers[g.Instance] != g {
		return
	}
	delete(c.outers, g.Instance)
	if g.opened && !c.inner.stopped.Load() {
		c.inner.log.Log(context.Background(), closeLevel(err), "tunnel closed", "member", g.Member, "addr", g.endpoint.At.String(), "reason", outage.Reason(err))
	}
}

// dialFailed records and logs a failed dial. It logs a warning only if no endpoint works, because it is normal for some
// addresses of a host such as localhost to fail.
func (c *connector) dialFailed(key Endpoint, err error) {
	if e := c.endpoints[key]; e != nil {
		e.recordFailure()
	}
	c.lastErr = err
	level, reason := slog.LevelWarn, outage.Reason(err)
	for _, e := range c.endpoints {
		if e.resolved && e.failures == 0 {
			level = slog.LevelInfo
		}
	}
	if !c.inner.stopped.Load() && c.inner.log.allow("not reached", key.Address, level.String(), reason) {
		c.inner.log.Log(context.Background(), level, "meeting place not reached", "addr", key.String(), "reason", reason)
	}
}
