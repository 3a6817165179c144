package reverse

import (
	"cmp"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/formats"
)

// An innerLink is the inner gateway's side of a [link].
type innerLink struct {
	link
	shard                 *innerShard
	ref                   *linkRef // identifies the link to the connector, which alone may change it
	outer                 Gateway
	endpoint              Endpoint
	outerLoop, outerLoops int
	nonce, peerNonce      []byte

	resumable bool                // the outer gateway has answered a hello, and so knows the link
	needsConn bool                // the connector was last told that the link needs a new connection
	refusing  []bool              // by name index: the outer gateway has been told that the name accepts no clients
	lastReply []byte              // payload of the last bind reply
	verified  map[*InnerName]bool // the name is bound, and the outer gateway has proved its key if it has one

	helloTicks int // ticks spent waiting for a hello reply, over any number of connections

	resumes int    // consecutive attempts to resume, each within staleAge of the previous one
	helloAt uint32 // the tick of the last hello
}

const (
	// These timeouts bound how long a link waits to be resumed. They are longer than those of the outer gateway.
	innerDownTimeout    = 3 * time.Second
	innerSilenceTimeout = 20 * time.Second

	helloTimeout = 2 * time.Second // the wait for a hello reply before another connection is tried
	maxStreams   = 1 << 20

	maxResumeBackoff = 200 * time.Millisecond // short, so that attempts continue until just before outerDownTimeout
)

// unprovenKey is the reason for refusing a name if the outer gateway has not proved that it holds the name's key.
const unprovenKey = "the outer gateway has none of the keys in <kz:reverse.key>; give both gateways the same file"

func (sh *innerShard) newLink(ref *linkRef) *innerLink {
	k := &innerLink{shard: sh, ref: ref, refusing: make([]bool, len(sh.inner.opts.Names))}
	k.init(ref.id, &sh.shard, k)
	sh.links[ref] = k
	return k
}

func (sh *innerShard) openLink(ref *linkRef, c *tunnelConn, e Endpoint, w *welcome, outerLoop int) {
	k := sh.newLink(ref)
	k.outer, k.outerLoop, k.outerLoops, k.nonce, k.peerNonce = w.Gateway, outerLoop, w.Loops, []byte(rand.Text()), w.Nonce
	k.sendBind(true)
	k.sendHello(c, e)
}

// resumeLink gives a link its next connection, unless it has closed or its old connection has recovered.
func (sh *innerShard) resumeLink(ref *linkRef, c *tunnelConn, e Endpoint) {
	if k := sh.links[ref]; k != nil && k.needsConn {
		if k.sinceHello() >= staleAge {
			k.resumes = 0
		}
		k.resumes++
		k.sendHello(c, e)
	} else {
		c.shutdown()
	}
}

func (k *innerLink) sendHello(c *tunnelConn, e Endpoint) {
	k.attach(c)
	k.endpoint, k.needsConn, k.helloAt = e, false, k.ticks
	c.write(jsonFrame(typeHello, hello{
		Gateway: k.shard.inner.opts.Self, Format: formats.Tunnel.Writes, Link: k.id, Loop: k.outerLoop, Again: k.resumable, Received: k.received, Nonce: k.nonce,
	}).append(nil))
}

func (k *innerLink) sinceHello() time.Duration {
	return time.Duration(k.ticks-k.helloAt) * session.Tick
}

// isBackingOff reports whether the connection of a resume attempt has closed, and it is too early for the next. The
// endpoint's backoff does not cover this case, because the dial has succeeded.
func (k *innerLink) isBackingOff() bool {
	limit := min(maxResumeBackoff, k.shard.inner.opts.MaxBackoff)
	return k.state == linkDisconnected && k.resumes > 0 && k.sinceHello() < retryDelay(k.resumes, limit)
}

// sendBind sends a bind request if a name has started or stopped accepting clients, or if forced.
func (k *innerLink) sendBind(force bool) {
	in := k.shard.inner
	for i, n := range in.opts.Names {
		if refusing := !in.accepts(n); refusing != k.refusing[i] {
			k.refusing[i], force = refusing, true
		}
	}
	if !force {
		return
	}
	var req bindRequest
	for i, n := range in.opts.Names {
		req.Names = append(req.Names, bindName{n.URI, k.refusing[i] || k.awaitsProof(n)})
		for _, key := range n.Keys {
			req.Proofs = key.appendProof(req.Proofs, roleInner, k.peerNonce)
		}
	}
	k.send(jsonFrame(typeBind, req))
}

// awaitsProof reports whether the outer gateway has yet to prove a key of the name. Until then its clients are refused.
func (k *innerLink) awaitsProof(n *InnerName) bool { return len(n.Keys) > 0 && !k.verified[n] }

// handleFrame implements [linkSide].
func (k *innerLink) handleFrame(f frame) error {
	switch {
	case k.state != linkEstablished:
		return k.handleHelloReply(f)
	case f.typ == typeBindReply:
		return k.handleBindReply(f)
	case f.typ == typeOpen:
		return k.handleOpen(f)
	}
	return nil
}

func (k *innerLink) handleHelloReply(f frame) error {
	var reply helloReply
	if err := f.decode(typeHelloReply, &reply); err != nil {
		return err
	}
	if in := k.shard.inner; k.resumable {
		in.reconnects.Add(1)
		endpoint := k.endpoint
		in.notify(func(c *connector) { c.endpoint(endpoint).failures, c.lastErr = 0, nil }) // a resumed link may get no bind reply
		if in.log.allow("again", k.outer.Instance) {
			in.log.Info("tunnel connected again", "member", k.outer.Member, "addr", k.endpoint.At.String())
		}
	}
	k.resumable, k.helloTicks = true, 0
	return k.establish(reply.Received)
}

// handleBindReply verifies the outer gateway's bind reply and passes it to the connector. If the reply changes which
// keys are proved, it also sends a new bind request.
func (k *innerLink) handleBindReply(f frame) error {
	in, before := k.shard.inner, k.verified
	k.lastReply = slices.Clone(f.payload)
	reply, err := k.verifyReply()
	if err != nil {
		return err
	}
	k.sendBind(slices.ContainsFunc(in.opts.Names, func(n *InnerName) bool { return len(n.Keys) > 0 && k.verified[n] != before[n] }))
	in.notify(func(c *connector) { c.recordBindReply(k.ref, reply) })
	return nil
}

// verifyReply parses lastReply and updates verified. In the result, a name whose key is not proved counts as refused.
func (k *innerLink) verifyReply() (*bindReply, error) {
	reply, names := new(bindReply), k.shard.inner.names
	if err := (frame{typ: typeBindReply, payload: k.lastReply}).decode(typeBindReply, reply); err != nil {
		return nil, err
	}
	k.outerLoop, k.outerLoops, k.verified = reply.Loop, reply.Loops, make(map[*InnerName]bool)
	reply.Names = slices.DeleteFunc(reply.Names, func(r bindResult) bool { return names[r.Name] == nil })
	reply.Names = reply.Names[:min(len(reply.Names), len(k.shard.inner.opts.Names))] // bounds the work if the peer repeats names
	for i := range reply.Names {
		r, name := &reply.Names[i], names[reply.Names[i].Name]
		r.Refused = truncate(r.Refused)
		if r.isBound() && len(name.Keys) > 0 && !slices.ContainsFunc(name.Keys, func(key Key) bool { return key.verify(reply.Proofs, roleOuter, k.nonce) }) {
			r.Refused = unprovenKey
		}
		k.verified[name] = r.isBound()
	}
	return reply, nil
}

// handleOpen accepts or refuses a client.
func (k *innerLink) handleOpen(f frame) error {
	m, n, err := parseSOCKS(f.payload)
	if n == 0 || k.streams[f.stream] != nil {
		return errors.Join(errors.New("the other gateway offers a client in an unknown format"), err)
	}
	in := k.shard.inner
	name := in.names[string(f.payload[n:])]
	if name == nil || k.awaitsProof(name) || !in.accepts(name) || len(k.streams) >= maxStreams {
		k.send(frame{typ: typeRefuse, stream: f.stream})
		if i := slices.Index(in.opts.Names, name); i >= 0 {
			k.refusing[i] = true // the outer gateway now offers no clients for the name until we send a bind request
		}
		return nil
	}
	s := k.newStream(f.stream, &name.Name)
	s.conn = k.loop.Carry(s)
	s.send(typeAccept, nil)
	name.accept(s.conn, m.client(k.endpoint.At))
	return nil
}

func (k *innerLink) tick() {
	k.keepalive(innerDownTimeout, innerSilenceTimeout)
	if k.state == linkEstablished {
		return
	}
	if k.helloTicks++; k.helloTicks > toTicks(innerSilenceTimeout) { // silentTicks would not expire, because each new connection resets it
		k.close(errSilent)
	}
	k.stateChanged()
}

// stateChanged implements [linkSide]. It tells the connector whether the link needs a new connection.
func (k *innerLink) stateChanged() {
	needsConn := !k.isAlive() && (k.state != linkHandshaking || k.silentTicks > toTicks(helloTimeout))
	switch {
	case k.state == linkClosed || needsConn == k.needsConn:
	case needsConn && !k.resumable:
		k.close(cmp.Or(k.downErr, errSilent))
	case k.isBackingOff(): // too early to redial; the next tick checks again
	default:
		k.needsConn = needsConn
		k.shard.inner.notify(func(*connector) { k.ref.needsConn = needsConn })
	}
}

// linkClosed implements [linkSide].
func (k *innerLink) linkClosed(err error) {
	delete(k.shard.links, k.ref)
	age := time.Since(k.created)
	k.shard.inner.notify(func(c *connector) { c.removeLink(k.ref, age, err) })
}
