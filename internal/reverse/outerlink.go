package reverse

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// An outerLink is the outer gateway's side of a [link].
type outerLink struct {
	link
	shard            *outerShard
	inner            Gateway
	peer             Peer
	nonce, peerNonce []byte

	lastBind  []byte              // payload of the last bind request
	lastReply []byte              // payload of the last bind reply
	proofs    [][]byte            // this gateway's key proofs, for the bind reply
	results   []bindResult        // the result for each requested name, for the bind reply
	bound     map[*OuterName]bool // the bound names; the value says whether the name currently accepts clients
	serving   map[*OuterName]bool // the names whose waitQueue lists this link

	lastStreamID uint32
	offered      map[*stream]struct{} // the streams that the inner gateway has not accepted yet
}

// These timeouts bound how long a link waits to be resumed after its connection has closed or fallen silent. The longer
// ones apply if its clients cannot reconnect through another inner gateway.
const (
	outerDownTimeout, outerDownTimeoutAlone       = time.Second, 2 * time.Second
	outerSilenceTimeout, outerSilenceTimeoutAlone = 3 * time.Second, 15 * time.Second
)

var errNoName = errors.New("no name is bound")

func (sh *outerShard) newLink(id string) *outerLink {
	k := &outerLink{shard: sh, serving: make(map[*OuterName]bool), offered: make(map[*stream]struct{})}
	k.init(id, &sh.shard, k)
	k.maxPayload, sh.links[id] = sh.outer.maxPayload, k
	sh.scheduleTick()
	return k
}

// attachLink opens or resumes the link that a hello names.
func (sh *outerShard) attachLink(h *outerHandshake, m *hello) {
	o, k := sh.outer, sh.links[m.Link]
	if m.Again != (k != nil) || o.stopped.Load() {
		h.conn.write(frame{typ: typeBye}.append(nil))
		h.conn.shutdown()
		return
	}
	if k == nil {
		k = sh.newLink(m.Link)
		k.nonce, k.peerNonce = h.nonce, m.Nonce
	} else {
		o.reconnects.Add(1)
		if o.log.allow("again", m.Instance) {
			o.log.Info("tunnel connected again", "member", m.Member, "addr", h.peer.Addr.String())
		}
	}
	k.inner, k.peer = m.Gateway, h.peer
	k.attach(h.conn)
	h.conn.write(jsonFrame(typeHelloReply, helloReply{k.received}).append(nil))
	err := k.applyBind(true) // authorize again, because the new connection may have another certificate
	if err == nil && k.state != linkClosed {
		err = k.establish(m.Received)
	}
	if err != nil {
		k.close(err)
	}
}

// handleFrame implements [linkSide].
func (k *outerLink) handleFrame(f frame) error {
	if f.typ == typeBind {
		k.lastBind, k.lastReply = bytes.Clone(f.payload), nil // clear lastReply, so that even an unchanged reply is sent
		return k.applyBind(true)
	}
	s := k.streams[f.stream]
	if s == nil || s.waiter == nil {
		return nil
	}
	switch w := s.waiter; f.typ {
	case typeAccept:
		delete(k.offered, s)
		s.waiter = nil
		w.connect(s)
	case typeRefuse, typeReset: // the inner gateway has stopped accepting, and its bind request is on the way
		s.peerClosed = true
		if k.bound[w.name] {
			k.bound[w.name] = false
		}
		w.requeue()
		k.stateChanged()
		k.shard.dispatch(w.name)
	}
	return nil
}

// hasOthers reports whether another inner gateway can serve the clients of the tunneled service n.
func (k *outerLink) hasOthers(n *OuterName) bool {
	q := &k.shard.queues[n.index]
	return len(q.idle) > 0 || slices.ContainsFunc(n.Alternatives, (*OuterName).HasTunnel) ||
		slices.ContainsFunc(q.links, func(other *outerLink) bool { return other.inner.Instance != k.inner.Instance })
}

// stateChanged implements [linkSide]. It lists the link in the queues of exactly those names that it can serve.
func (k *outerLink) stateChanged() {
	sh := k.shard
	for n := range k.serving {
		if q := &sh.queues[n.index]; !k.isAlive() || !k.bound[n] {
			delete(k.serving, n)
			q.links, sh.repliesStale = slices.DeleteFunc(q.links, func(other *outerLink) bool { return other == k }), true
			sh.outer.tunnelRemoved(n, k.peer.Addr.Addr(), k.lossState())
		}
	}
	for n, accepts := range k.bound {
		if q := &sh.queues[n.index]; accepts && k.isAlive() && !k.serving[n] {
			k.serving[n] = true
			q.links, sh.repliesStale = append(q.links, k), true
			sh.outer.tunnelAdded(n)
			sh.dispatch(n)
		}
	}
	k.retryOffers()
}

// lossState returns why the link has stopped serving a name.
func (k *outerLink) lossState() State {
	switch {
	case k.isAlive():
		return Draining
	case k.state == linkEstablished:
		return Silent
	}
	return Unbound
}

// retryOffers takes back the clients that were offered to a dead link and not accepted, and offers them to other
// tunnels. If no other tunnel is available, the clients stay with the link, because it may still resume.
func (k *outerLink) retryOffers() {
	if k.isAlive() {
		return
	}
	for s := range k.offered {
		if n := s.waiter.name; k.state == linkClosed || k.shard.canDispatch(n) {
			s.waiter.requeue()
			k.shard.dispatch(n)
		}
	}
}

func (k *outerLink) tick() {
	down, silence := outerDownTimeout, outerSilenceTimeout
	if !k.isAlive() {
		for n := range k.bound {
			if !k.hasOthers(n) {
				down, silence = outerDownTimeoutAlone, outerSilenceTimeoutAlone
			}
		}
	}
	k.keepalive(down, silence)
	k.retryOffers()
	if len(k.bound) == 0 && len(k.streams) == 0 && int(k.ticks) > toTicks(handshakeTimeout) {
		k.close(errNoName)
	}
}

// linkClosed implements [linkSide].
func (k *outerLink) linkClosed(err error) {
	log := &k.shard.outer.log
	delete(k.shard.links, k.id)
	k.stateChanged()
	for n, accepts := range k.bound {
		if !accepts && !n.HasTunnel() {
			n.lastLoss.Store(&tunnelLoss{Unbound, k.peer.Addr.Addr(), time.Now()})
		}
	}
	if len(k.bound) > 0 && !errors.Is(err, engine.ErrStopped) && log.allow("closed", k.inner.Instance) {
		log.reset("opened", k.inner.Instance)
		log.Log(context.Background(), closeLevel(err), "tunnel closed", "member", k.inner.Member, "addr", k.peer.Addr.String(), "reason", outage.Reason(err))
	}
}

// offer opens a stream for a client.
func (k *outerLink) offer(w *waiter) {
	k.lastStreamID++
	for k.streams[k.lastStreamID] != nil {
		k.lastStreamID++
	}
	s := k.newStream(k.lastStreamID, &w.name.Name)
	s.conn, s.waiter, k.offered[s] = w.conn, w, struct{}{}
	var buf [64]byte
	s.send(typeOpen, append(clientReply(w.client).append(buf[:0]), w.name.URI...))
	for early := w.startOffer(s); len(early) > 0; {
		early = early[s.sendData(early):]
	}
}

// cancelOffer implements [offer].
func (s *stream) cancelOffer() {
	delete(s.link.side.(*outerLink).offered, s)
	s.Release(true)
}

// Retired reports whether the link has stopped serving the stream's name; see [engine.Conn.Retired].
func (s *stream) Retired() bool {
	k, ok := s.link.side.(*outerLink)
	// The lengths are compared first to save two lookups in the usual case.
	return ok && len(k.serving) < len(k.bound) && !k.serving[k.shard.outer.names[s.name.URI]]
}
