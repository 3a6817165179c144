package reverse

import (
	"crypto/rand"
	"encoding/json"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("tunnels", new(Snapshot)) }

// A Passage transfers the connections of one loop to the new process of a reload.
type Passage interface {
	session.Passage
	// Carry makes x the carrier of the socketless conn that had this fd in the old process.
	Carry(fd int, x *engine.Carried)
}

// A Snapshot holds the tunnels of one rendezvous on one loop across a reload. Connections that are still in their
// handshake are left out, and dialed again. Other releases read snapshots, so the names of all fields are fixed.
type Snapshot struct {
	Links   []linkSnapshot
	Singles []dedicatedSnapshot // dedicated tunnels and idle connections
}

type linkSnapshot struct {
	ID       string
	Wire     *connSnapshot // nil if the link is disconnected, or its connection cannot be transferred
	Open     bool          // the link is established
	Part     []byte        // the start of an incomplete incoming frame
	Log      []byte        // the replay buffer
	Acked    uint64
	Received uint64
	Streams  []streamSnapshot

	Gateway      Gateway // the gateway at the other end
	Ours, Theirs []byte  // this gateway's nonce and the peer's, for proving keys
	News         []byte  // the last bind reply
	Age          time.Duration

	// The following fields are set only for an outerLink.
	Peer    peerSnapshot
	Binding []byte // the last bind request
	Next    uint32 // the last stream ID

	// The following fields are set only for an innerLink.
	Door        Endpoint // the endpoint that was dialed
	Loop, Loops int
	Begun       bool // the outer gateway knows the link, so it can be resumed
}

type streamSnapshot struct {
	ID                        uint32
	Name                      string
	Conn                      engine.CarriedSnapshot
	Credit, Room, Window      int32 // the stream's sendWindow, recvWindow and windowSize
	Gone                      bool  // the peer has closed the stream
	OwesReceipt, WantsReceipt bool
}

// A dedicatedSnapshot is a dedicated tunnel, or an idle connection if Conn is nil.
type dedicatedSnapshot struct {
	Name    string
	Wire    connSnapshot
	Conn    *engine.CarriedSnapshot
	In, Out []byte       // incomplete datagrams; In of an idle connection is an incomplete SOCKS reply
	Peer    peerSnapshot // set at the outer gateway
	Door    Endpoint     // the dialed endpoint; set at the inner gateway
	Bound   bool
}

type connSnapshot struct {
	Transport                 int  // the number under which the Passage has saved the socket
	WebSocket, Client, Ending bool // Client: this side dialed. Ending: the sending direction is closed.
	Decoder                   *wsproto.KeptDecoder
	Control                   []byte
}

// A peerSnapshot is a [Peer] in a form that package columns supports.
type peerSnapshot struct {
	Addr      netip.AddrPort
	Certified bool
	Names     []struct{ Name string }
}

func (p *Peer) snapshot() peerSnapshot {
	s := peerSnapshot{Addr: p.Addr, Certified: p.Certified}
	for _, name := range p.Names {
		s.Names = append(s.Names, struct{ Name string }{name})
	}
	return s
}

func (s *peerSnapshot) restore() Peer {
	p := Peer{Addr: s.Addr, Certified: s.Certified}
	for _, n := range s.Names {
		p.Names = append(p.Names, n.Name)
	}
	return p
}

// survivesReload reports whether the connection can be transferred to the new process. A TLS connection with a CBC
// cipher cannot.
func (c *tunnelConn) survivesReload() bool {
	_, ok := c.Socket.Keep()
	return ok
}

// snapshot saves the connection in p and returns its state, or nil if the connection cannot be transferred.
func (c *tunnelConn) snapshot(p session.Passage) *connSnapshot {
	n, ok := p.Save(c.Socket)
	if !ok {
		return nil
	}
	return &connSnapshot{n, c.webSocket, c.client, c.writeClosed, c.decoder.Keep(), slices.Clone(c.control)}
}

// restore recreates the connection and passes it to use. It does nothing if the socket has not reached this process.
func (s *connSnapshot) restore(p Passage, use func(*tunnelConn)) {
	p.Continue(s.Transport, func(t session.Transport) session.Handler {
		c := &tunnelConn{Socket: t.(Socket), handler: session.Ignore{}, webSocket: s.WebSocket, client: s.Client, writeClosed: s.Ending, control: s.Control}
		c.decoder.Continue(s.Decoder)
		use(c)
		return c
	})
}

func (k *link) snapshot(p session.Passage) linkSnapshot {
	k.flush() // frames are still unsent only if the loops never became idle
	snap := linkSnapshot{ID: k.id, Log: slices.Clone(k.replay.buf[k.replay.head:]), Acked: k.replay.acked, Received: k.received, Age: time.Since(k.created)}
	if k.conn != nil {
		snap.Wire = k.conn.snapshot(p)
	}
	if snap.Wire != nil {
		snap.Open, snap.Part = k.state == linkEstablished, slices.Clone(k.partial)
	}
	for _, s := range k.streams {
		snap.Streams = append(snap.Streams, s.snapshot(s.id))
	}
	return snap
}

func (s *stream) snapshot(id uint32) streamSnapshot {
	return streamSnapshot{id, s.name.URI, s.conn.Snapshot(), s.sendWindow, s.recvWindow, s.windowSize, s.peerClosed, s.owesReceipt, s.wantsReceipt}
}

// snapshotOrphans saves the streams that have outlived their links. It lists them under a dummy link with a random ID,
// so that no peer can resume that link.
func (sh *shard) snapshotOrphans() []linkSnapshot {
	if len(sh.orphans) == 0 {
		return nil
	}
	snap := linkSnapshot{ID: rand.Text()}
	for s := range sh.orphans {
		snap.Streams = append(snap.Streams, s.snapshot(uint32(len(snap.Streams)+1))) // renumber: IDs of different links may collide
	}
	return []linkSnapshot{snap}
}

// restoreOrphans restores the streams of a link that cannot be resumed.
func (sh *shard) restoreOrphans(snap *linkSnapshot, p Passage, names nameTable) {
	k := &link{state: linkClosed}
	k.init(snap.ID, sh, nil)
	k.restore(snap, p, names)
	for _, s := range k.streams {
		sh.orphans[s] = struct{}{}
	}
}

func (k *link) restore(snap *linkSnapshot, p Passage, names nameTable) {
	k.replay, k.received, k.ackSent = replayBuffer{buf: snap.Log, acked: snap.Acked}, snap.Received, snap.Received
	k.created, k.downTicks, k.downErr = time.Now().Add(-snap.Age), 1, errSilent
	for _, old := range snap.Streams {
		s := k.newStream(old.ID, names.get(old.Name))
		s.sendWindow, s.recvWindow, s.windowSize, s.peerClosed = old.Credit, old.Room, old.Window, old.Gone
		s.owesReceipt, s.wantsReceipt = old.OwesReceipt, old.WantsReceipt
		s.sentUpTo = k.replay.end() // any unacknowledged frame may be this stream's
		s.conn = restoreCarried(k.loop, s, &old.Conn, p)
	}
	if snap.Wire == nil {
		return
	}
	snap.Wire.restore(p, func(c *tunnelConn) {
		k.attach(c)
		k.partial, k.downTicks, k.downErr = snap.Part, 0, nil
		if snap.Open {
			k.state = linkEstablished
		}
	})
}

func restoreCarried(l *engine.Loop, carrier engine.Carrier, snap *engine.CarriedSnapshot, p Passage) *engine.Carried {
	x := l.Carry(carrier)
	x.Continue(snap)
	p.Carry(snap.FD, x)
	return x
}

// A nameTable finds names by URI during a restore.
type nameTable map[string]*Name

// get returns the name with the given URI. If the new configuration lacks the name, get creates a placeholder, so that
// its clients can stay connected.
func (t nameTable) get(uri string) *Name {
	if t[uri] == nil {
		t[uri] = &Name{URI: uri}
	}
	return t[uri]
}

func (sh *shard) snapshotDedicated(p session.Passage) (list []dedicatedSnapshot) {
	for t := range sh.dedicated {
		if conn := t.conn.snapshot(p); conn != nil {
			client := t.client.Snapshot()
			list = append(list, dedicatedSnapshot{Name: t.name.URI, Wire: *conn, Conn: &client, In: slices.Clone(t.in), Out: slices.Clone(t.out), Peer: t.peer.snapshot()})
		}
	}
	return list
}

func (sh *shard) restoreDedicated(snap *dedicatedSnapshot, c *tunnelConn, p Passage, names nameTable) {
	t := sh.newDedicated(c, names.get(snap.Name), snap.Peer.restore())
	t.in, t.out, t.client = snap.In, snap.Out, restoreCarried(sh.loop, t, snap.Conn, p)
}

// Snapshot returns the state of the tunnels of l without changing them. It must be called on l.
func (o *Outer) Snapshot(l *engine.Loop, p session.Passage) *Snapshot {
	sh := o.shards[l.Index()]
	snap := &Snapshot{Links: sh.snapshotOrphans(), Singles: sh.snapshotDedicated(p)}
	for _, k := range sh.links {
		s := k.snapshot(p)
		s.Peer, s.Gateway, s.Ours, s.Theirs = k.peer.snapshot(), k.inner, k.nonce, k.peerNonce
		s.Binding, s.News, s.Next = k.lastBind, k.lastReply, k.lastStreamID
		snap.Links = append(snap.Links, s)
	}
	for i := range sh.queues {
		for _, c := range sh.queues[i].idle {
			if conn := c.conn.snapshot(p); conn != nil {
				snap.Singles = append(snap.Singles, dedicatedSnapshot{Name: c.name.URI, Wire: *conn, Peer: c.peer.snapshot()})
			}
		}
	}
	return snap
}

// Restore recreates the tunnels of l, and authorizes their peers against the new configuration. It must be called on l,
// before the sessions of l are restored.
func (o *Outer) Restore(l *engine.Loop, snap *Snapshot, p Passage) {
	sh, names := o.shards[l.Index()], nameTable{}
	for uri, n := range o.names {
		names[uri] = &n.Name
	}
	for _, s := range snap.Links {
		k := sh.newLink(s.ID)
		k.peer, k.inner, k.nonce, k.peerNonce = s.Peer.restore(), s.Gateway, s.Ours, s.Theirs
		k.lastBind, k.lastReply, k.lastStreamID = s.Binding, s.News, s.Next
		k.restore(&s, p, names)
		if err := k.applyBind(false); err != nil { // the old process has logged the names
			k.close(err)
		}
	}
	for _, s := range snap.Singles {
		n, peer := o.names[s.Name], s.Peer.restore()
		s.Wire.restore(p, func(c *tunnelConn) {
			switch {
			case n != nil && n.authorize(&peer, nil) != authorized, n == nil && s.Conn == nil:
				c.discard()
			case s.Conn == nil:
				sh.addIdle(c, n, peer)
			default:
				sh.restoreDedicated(&s, c, p, names)
			}
		})
	}
}

// CountUnauthorized returns how many clients on l a reload would close because their inner gateway may not bind their
// name any more, by name URI. next holds the names of the new configuration. It must be called on l.
func (o *Outer) CountUnauthorized(l *engine.Loop, next []*OuterName) map[string]int {
	sh, counts := o.shards[l.Index()], make(map[string]int)
	for _, k := range sh.links {
		if k.lastBind == nil { // this link only holds streams of closed links, which survive a reload
			continue
		}
		req, _ := k.parseBind()
		for _, n := range next {
			if current := o.names[n.URI]; current != nil && n.authorize(&k.peer, k.provenKeys(n, req.Proofs)) != authorized {
				counts[n.URI] += k.clients[&current.Name]
			}
		}
	}
	for t := range sh.dedicated {
		if slices.ContainsFunc(next, func(n *OuterName) bool { return n.URI == t.name.URI && n.authorize(&t.peer, nil) != authorized }) {
			counts[t.name.URI]++
		}
	}
	return counts
}

// Snapshot is like [Outer.Snapshot].
func (in *Inner) Snapshot(l *engine.Loop, p session.Passage) *Snapshot {
	sh := in.shards[l.Index()]
	snap := &Snapshot{Links: sh.snapshotOrphans(), Singles: sh.snapshotDedicated(p)}
	for _, k := range sh.links {
		s := k.snapshot(p)
		s.Gateway, s.Ours, s.Theirs, s.News = k.outer, k.nonce, k.peerNonce, k.lastReply
		s.Door, s.Loop, s.Loops, s.Begun = k.endpoint, k.outerLoop, k.outerLoops, k.resumable
		snap.Links = append(snap.Links, s)
	}
	for c := range sh.idle {
		if conn := c.conn.snapshot(p); conn != nil {
			snap.Singles = append(snap.Singles, dedicatedSnapshot{Name: c.name.URI, Wire: *conn, In: slices.Clone(c.buf), Door: c.endpoint, Bound: !c.boundAt.IsZero()})
		}
	}
	return snap
}

// Restore is like [Outer.Restore], and must be called before Start.
func (in *Inner) Restore(l *engine.Loop, snap *Snapshot, p Passage) {
	sh, names := in.shards[l.Index()], nameTable{}
	for uri, n := range in.names {
		names[uri] = &n.Name
	}
	for _, s := range snap.Links {
		if s.Wire == nil && !s.Begun && len(s.Streams) > 0 { // such a link cannot resume, and restoreLink would reset its streams too early
			sh.restoreOrphans(&s, p, names)
		} else {
			sh.restoreLink(&s, p, names)
		}
	}
	for _, s := range snap.Singles {
		s.Wire.restore(p, func(c *tunnelConn) {
			switch n := in.names[s.Name]; {
			case n != nil && len(n.Keys) > 0, n == nil && s.Conn == nil:
				c.discard()
			case s.Conn == nil:
				sh.restoreIdle(&s, c, n)
			default:
				sh.restoreDedicated(&s, c, p, names)
			}
		})
	}
}

func (sh *innerShard) restoreLink(s *linkSnapshot, p Passage, names nameTable) {
	ref := &linkRef{id: s.ID, shard: sh, outerLoop: s.Loop}
	var reply bindReply
	if err := json.Unmarshal(s.News, &reply); err == nil {
		ref.results = reply.Names // avoid logging the bound names again
	}
	k := sh.newLink(ref)
	k.outer, k.nonce, k.peerNonce, k.lastReply = s.Gateway, s.Ours, s.Theirs, s.News
	k.endpoint, k.outerLoop, k.outerLoops, k.resumable = s.Door, s.Loop, s.Loops, s.Begun
	sh.inner.notify(func(c *connector) {
		if c.outers[s.Gateway.Instance] == nil {
			c.outers[s.Gateway.Instance] = &outerGateway{Gateway: s.Gateway, loops: s.Loops, endpoint: s.Door, since: time.Now().Add(-s.Age), opened: true}
		}
		ref.outer = c.outers[s.Gateway.Instance]
		ref.outer.links = append(ref.outer.links, ref)
	})
	k.restore(s, p, names)
	_, _ = k.verifyReply() // on an error, no name is verified until the next bind reply
	k.sendBind(true)
	k.stateChanged()
}

func (sh *innerShard) restoreIdle(s *dedicatedSnapshot, conn *tunnelConn, n *InnerName) {
	idle := &innerIdleConn{shard: sh, name: n, endpoint: s.Door, stepReader: stepReader{buf: s.In}}
	if s.Bound {
		idle.boundAt = time.Now().Add(-staleAge)
	}
	idle.start(conn)
	sh.inner.notify(func(c *connector) {
		e := c.endpoint(s.Door)
		e.dedicated, e.pool(n).bound = true, true
		e.pool(n).size++
	})
}
