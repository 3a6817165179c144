package accept

import (
	"crypto/tls"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// A KeptStream is a connection on its way into the new process.
type KeptStream struct {
	Conn    engine.Kept
	Client  netip.AddrPort        // whom the peer speaks for; zero: for itself
	Proxied bool                  // by the PROXY protocol, for good
	ByProxy bool                  // by the header of a trusted proxy
	UDP     *datagrams.KeptClient // instead of all that
	BackEnd netip.AddrPort        // of a socket for datagrams; zero for others
	Paused  bool                  // and nobody reads from that
	Joined  int                   // number of the stream to which it passes everything on, counted from 1; see [engine.Joined]
	Nobody  bool                  // it is no client's, though it has come to an accept: see [TunnelPassage]
}

// A Passage takes the connections of one loop into the new process: one side
// fills it, the other empties it.
type Passage struct {
	Streams   []KeptStream
	Listeners *Listeners   // that go on with them
	Refused   string       // why the last stream that cannot go on could not
	Resumed   []bool       // by index of Streams
	Loop      *engine.Loop // of Listeners
	Panics    *panics.Catcher
	Tunnelled func(pipe string) // is told the pipe of each stream that is kept and goes through a tunnel; may be nil
	Version   byte              // the highest version of the snapshot that the next program reads; 0 for all

	Incomplete bool // KeepRest has found work for [Passage.EndLeftovers]

	restoring []restoring // by the present [Passage.Try]
	lost      lost

	carried []*engine.Carried // see Carry
	numbers map[int]int       // of Streams without a socket, by fd
}

// Keep implements [session.Passage].
func (p *Passage) Save(t session.Transport) (int, bool) {
	if t == nil {
		return len(p.Streams) - 1, false
	}
	var s KeptStream
	ok := false
	for peer := t.Peer(); peer.Via != nil; peer = t.Peer() {
		if peer.Source == transport.HTTP2 {
			p.Refused = "HTTP/2"
			return len(p.Streams) - 1, false
		}
		s.Proxied, s.ByProxy = peer.Source == transport.Preamble, s.ByProxy || peer.Source == transport.Header
		s.Client, t = peer.Addr, peer.Via
	}
	switch at := t.(type) {
	case *dialer.OverTLS:
		return p.Save(at.Transport)
	case *engine.Conn:
		s.Conn, ok = at.Keep()
	case *engine.TLS:
		s.Conn, ok = at.Keep()
		if !ok {
			p.Refused = tls.VersionName(at.ConnectionState().Version)
		}
	case *dialer.UDPConn:
		var b dialer.KeptUDP
		b, ok = at.Keep()
		s.Conn.FD, s.BackEnd, s.Paused = b.FD, b.Addr, b.Paused
	case *datagrams.Client:
		s.Conn.FD, s.UDP, ok = -1, at.Keep(), true
	}
	if ok {
		p.Streams = append(p.Streams, s)
	}
	if ok && p.Tunnelled != nil && s.Conn.IsCarried() {
		p.Tunnelled(engine.PipeName(t.RemoteAddr()))
	}
	return len(p.Streams) - 1, ok
}

// Reads is for [session.CanReadSnapshot].
func (p *Passage) Reads(version byte) bool { return p.Version == 0 || p.Version >= version }

// Continue implements [session.Passage].
func (p *Passage) Continue(number int, open func(session.Transport) session.Handler) {
	if number >= 0 && number < len(p.Streams) && p.Streams[number].UDP != nil {
		p.Resumed[number] = true
		c := p.Streams[number].UDP
		if k := udpAt(p.Listeners.sockets, c.Accept); k != nil && k.inherited != nil {
			k.inherited.Resume(c, p.Listeners.Workers[p.Loop.Index()].Worker, p.tracked(number, open))
		}
		return
	}
	if number >= 0 && number < len(p.Streams) && p.Streams[number].BackEnd.IsValid() {
		p.Resumed[number] = true
		s := &p.Streams[number]
		dialer.ResumeUDP(p.Loop, dialer.KeptUDP{FD: s.Conn.FD, Addr: s.BackEnd, Paused: s.Paused}, p.tracked(number, open))
		return
	}
	open = p.tracked(number, open)
	p.resume(number, nil, func(t accepted) session.Handler { return open(t) })
}

// Port implements [front.Passage].
func (p *Passage) Port(number int, t session.Transport) *front.Port {
	k := p.socketOf(number)
	if k == nil {
		return nil
	}
	if at := k.portOf(t.LocalAddr()); at != nil {
		return &at.Port
	}
	return nil
}

// resume is Continue for a connection of which prefix has been read.
func (p *Passage) resume(number int, prefix []byte, open func(accepted) session.Handler) {
	if number < 0 || number >= len(p.Streams) || p.Streams[number].Conn.Stranded() {
		return
	}
	p.Resumed[number] = true
	s := &p.Streams[number]
	as := func(t accepted) accepted {
		switch {
		case s.Proxied:
			return asClient(s.Client, t)
		case s.Client.IsValid() && s.ByProxy:
			return forwarded{accepted: t, client: s.Client, by: transport.Header}
		case s.Client.IsValid():
			return forwarded{accepted: t, client: s.Client, by: transport.Member}
		}
		return t
	}
	if s.Conn.TLS != nil {
		chain, _ := certs.ParseChain(s.Conn.TLS.Chain) // the old process has parsed it; at worst, the client is anonymous
		p.Loop.ContinueTLS(&s.Conn, chain, prefix, func(t *engine.TLS) engine.Handler { return open(as(t)) })
		return
	}
	p.Loop.Continue(&s.Conn, prefix, func(c *engine.Conn) engine.Handler { return open(as(c)) })
}

// KeepRest describes the connections of a loop that carry no conversation: with a request that waits, new
// ones, and those that only have to be closed.
func (p *Passage) KeepRest(l *engine.Loop) (requests, arrivals []KeptRequest, endings []int) {
	taken := p.taken()
	l.Conns(func(fd int, c *engine.Conn, h engine.Handler) {
		if taken[fd] {
			return
		}
		streams := len(p.Streams)
		switch at, read, ok := front.Replayable(h); {
		case c.Closing():
			if n, ok := p.Save(c); ok {
				endings = append(endings, n)
			}
		case engine.Joined(h) != nil:
			if fd < 0 {
				p.saveSpliced(c, engine.Joined(h))
			}
		case ok:
			if n, ok := p.Save(at); ok {
				requests = append(requests, KeptRequest{n, read, front.SnapshotAdmission(h)})
			}
		default:
			p.keepArrival(c, h, &arrivals)
		}
		p.Incomplete = p.Incomplete || len(p.Streams) == streams && needsEnd(c, h)
	})
	return requests, arrivals, endings
}

// taken is the set of the descriptors of Streams.
func (p *Passage) taken() map[int]bool {
	taken := make(map[int]bool, len(p.Streams))
	for i := range p.Streams {
		taken[p.Streams[i].Conn.FD] = true
	}
	return taken
}

// ResumeRest goes on with them, and closes what nobody goes on with. It returns the number of connections that
// were kept, and that of clients who were not.
func (p *Passage) ResumeRest(requests, arrivals []KeptRequest, endings []int) (kept, lost int) {
	for _, q := range requests {
		p.Try(func() {
			p.Streams[q.Stream].Conn.Resume() // it may have been put off
			open := p.opener(q.Stream)
			p.resume(q.Stream, q.Read, func(t accepted) session.Handler {
				p.track(q.Stream, t)
				h := open(t)
				q.Admission.Restore(h)
				return h
			})
		})
	}
	for _, q := range arrivals {
		p.Try(func() { p.Listeners.resumeArrival(p, &q) })
	}
	for _, n := range endings {
		p.Try(func() {
			p.Resumed[n] = true
			p.Loop.Continue(&p.Streams[n].Conn, nil, nil)
		})
	}
	p.restoreSpliced()
	p.dropRest()
	return len(p.Streams) - p.lost.streams, p.lost.clients
}

// A KeptRequest is an HTTP connection with what has been read of it and not answered.
type KeptRequest struct {
	Stream    int
	Read      []byte
	Admission front.KeptAdmission
}

// keepArrival describes a new connection whose client has not begun a TLS handshake, or whose load
// balancer has not said whose it is.
func (p *Passage) keepArrival(c *engine.Conn, h engine.Handler, list *[]KeptRequest) {
	var q KeptRequest
	var s KeptStream
	switch h := h.(type) {
	case *beforeTLS:
		q.Read, s.Client, s.Proxied = slices.Clone(h.hello), h.client, h.client.IsValid()
	case *beforeProxied:
		q.Read = slices.Clone(h.held)
	default:
		return
	}
	if n, ok := p.Save(c); ok {
		p.Streams[n].Client, p.Streams[n].Proxied = s.Client, s.Proxied
		q.Stream = n
		*list = append(*list, q)
	}
}

// resumeArrival opens it as its listener does.
func (ls *Listeners) resumeArrival(p *Passage, q *KeptRequest) {
	s := &p.Streams[q.Stream]
	for _, k := range ls.sockets {
		if k.addr != s.Conn.Port || k.udp {
			continue
		}
		open := ls.behindProxies(k)
		if s.Proxied {
			open = ls.overTLS(k, s.Client, ls.openOn(k))
		}
		p.Resumed[q.Stream] = true
		p.Loop.Continue(&s.Conn, q.Read, func(c *engine.Conn) engine.Handler {
			p.track(q.Stream, c)
			return open(c)
		})
		return
	}
	p.resume(q.Stream, nil, func(accepted) session.Handler { return nil }) // nobody listens there any more
}

// socketOf returns the socket that serves further requests of a stream. It returns nil if nothing serves HTTP at its address,
// or if the connection would have needed another handshake there.
func (p *Passage) socketOf(number int) *socket {
	c := &p.Streams[number].Conn
	k, _ := p.Listeners.socketFor(c.Port, false)
	if k == nil || k.raw != nil || (k.shaker != nil) != (c.TLS != nil) || k.requiresCertificate() && len(c.TLS.Chain) == 0 {
		return nil
	}
	return k
}

// opener returns what serves the requests of a stream, or closes it if nothing does.
func (p *Passage) opener(number int) func(accepted) session.Handler {
	if k := p.socketOf(number); k != nil {
		return p.Listeners.openOn(k)
	}
	return func(t accepted) session.Handler {
		t.Close() // behind the responses that are queued
		return session.Ignore{}
	}
}

func udpAt(sockets []*socket, addr netip.AddrPort) *socket {
	for _, k := range sockets {
		if k.udp && k.addr == addr {
			return k
		}
	}
	return nil
}

// Keep describes the sockets, and gives their files.
func (ls Upgrade) Keep() (listening []engine.KeptListener, datagrams []datagrams.KeptSocket, files []int) {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	for _, k := range ls.sockets {
		if k.listener != nil {
			kept := k.listener.Keep()
			listening = append(listening, kept)
			files = append(files, kept.FDs...)
		}
		if k.datagrams != nil {
			if kept, ok := k.datagrams.Keep(); ok {
				datagrams = append(datagrams, kept)
				files = append(files, kept.FD)
			}
		}
	}
	return listening, datagrams, files
}

// Inherit makes the sockets of udp accepts known to their conversations. They are read once the gateway listens.
func (ls *Listeners) Inherit(list []datagrams.KeptSocket) {
	for i := range list {
		s := &list[i]
		k := udpAt(ls.sockets, s.Addr)
		if k == nil || k.owner.AcceptOptions.UDPInterface != s.Interface {
			inherit.Close(s.FD)
			continue
		}
		var err error
		if k.inherited, err = datagrams.Inherit(ls.datagramOptions(k), s); err != nil {
			ls.Log.Error("socket lost", "addr", s.Addr.String(), "err", err)
		}
	}
}

// HoldDatagrams has the readers of udp accepts wait.
func (ls Upgrade) HoldDatagrams() (held []func()) {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	for _, k := range ls.sockets {
		if k.datagrams != nil {
			held = append(held, k.datagrams.Hold())
		}
	}
	return held
}
