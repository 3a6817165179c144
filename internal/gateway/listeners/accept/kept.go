package accept

import (
	"cmp"
	"crypto/tls"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/util/panics"
)

// A KeptStream is the saved state of one connection, which a binary upgrade passes to the new process.
type KeptStream struct {
	Conn    engine.Kept
	Client  netip.AddrPort        // the client address that a proxy or member has reported; zero if the peer is the client
	Proxied bool                  // Client came from the PROXY protocol, and so applies to the whole connection
	ByProxy bool                  // Client came from a trusted proxy's forwarding header
	UDP     *datagrams.KeptClient // set for the client of a udp accept, which has no socket of its own
	BackEnd netip.AddrPort        // the backend's address if this is a UDP socket to a backend; otherwise zero
	Paused  bool                  // reading from the UDP socket to BackEnd is paused
	Joined  int                   // the 1-based index of the stream to which this one is spliced, or 0; see [engine.Joined]
	Nobody  bool                  // the connection was accepted, but does not count as a client; see [TunnelPassage]
}

// A Passage carries the connections of one event loop across a binary upgrade. The old process saves them in it, and
// the new process restores them from it.
type Passage struct {
	Streams   []KeptStream
	Listeners *Listeners   // the listeners that serve the restored connections
	Refused   string       // the protocol that prevented the latest connection from being saved, such as "HTTP/2"
	Resumed   []bool       // whether each element of Streams has been restored
	Loop      *engine.Loop // the event loop on which the connections are restored
	Panics    *panics.Catcher
	Tunnelled func(pipe string) // called with the pipe name of each saved connection that uses a reverse tunnel; may be nil
	Version   byte              // the highest snapshot version that the new binary reads; 0 for all

	Incomplete bool // KeepRest could not save a connection, which [Passage.EndLeftovers] must end

	restoring []restoring // the connections that the current call of [Passage.Try] is restoring
	lost      lost

	carried []*engine.Carried // see Carry
	numbers map[int]int       // maps the old fd of each connection without a socket to its index in Streams
}

// Save implements [session.Passage].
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
		if !ok || !p.Reads(2) && s.Conn.TLS.IsExtended() {
			p.Refused = tls.VersionName(at.ConnectionState().Version)
		}
	case *dialer.UDPConn:
		var b dialer.KeptUDP
		b, ok = at.Keep()
		s.Conn.FD, s.BackEnd, s.Paused = b.FD, b.Addr, b.Paused
	case *datagrams.Client:
		s.Conn.FD, s.UDP, ok = -1, at.Keep(), true
	}
	if ok && !p.Reads(2) && s.Conn.IsExtended() {
		ok, p.Refused = false, cmp.Or(p.Refused, tls.VersionName(tls.VersionTLS12)) // the TLS version may be that of the tunnel that carries the connection
	}
	if ok {
		p.Streams = append(p.Streams, s)
	}
	if ok && p.Tunnelled != nil && s.Conn.IsCarried() {
		p.Tunnelled(engine.PipeName(t.RemoteAddr()))
	}
	return len(p.Streams) - 1, ok
}

// Reads reports whether the new binary can read the given snapshot version; see [session.CanReadSnapshot].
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

// resume restores the saved connection with that number. prefix holds bytes that the old process had read but not
// processed.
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
		p.Loop.ContinueTLS(&s.Conn, prefix, func(t *engine.TLS) engine.Handler { return open(as(t)) })
		return
	}
	p.Loop.Continue(&s.Conn, prefix, func(c *engine.Conn) engine.Handler { return open(as(c)) })
}

// KeepRest saves the connections of l that belong to no session: those with a pending HTTP request (requests), new ones
// that await a PROXY header or TLS handshake (arrivals), and those that only remain to be closed (endings).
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

// taken returns the file descriptors of the connections that are already saved in Streams.
func (p *Passage) taken() map[int]bool {
	taken := make(map[int]bool, len(p.Streams))
	for i := range p.Streams {
		taken[p.Streams[i].Conn.FD] = true
	}
	return taken
}

// ResumeRest restores the connections that [Passage.KeepRest] has saved, and then closes every connection that was not
// restored. It returns the number of restored connections and the number of lost clients.
func (p *Passage) ResumeRest(requests, arrivals []KeptRequest, endings []int) (kept, lost int) {
	for _, q := range requests {
		p.Try(func() {
			p.Streams[q.Stream].Conn.Resume() // the old process may have paused reading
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

// A KeptRequest is a saved HTTP connection, with the bytes that were read from it but not yet answered.
type KeptRequest struct {
	Stream    int
	Read      []byte
	Admission front.KeptAdmission
}

// keepArrival saves c and appends it to list if it is a new connection that still awaits its TLS handshake or its PROXY
// protocol header.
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

// resumeArrival restores a connection that keepArrival has saved, as if its listener had just accepted it.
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
	p.resume(q.Stream, nil, func(accepted) session.Handler { return nil }) // no listener has that address any longer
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

// opener returns the function that creates the HTTP handler for the saved connection with that number. If no listener
// can serve the connection, the function closes it instead.
func (p *Passage) opener(number int) func(accepted) session.Handler {
	if k := p.socketOf(number); k != nil {
		return p.Listeners.openOn(k)
	}
	return func(t accepted) session.Handler {
		t.Close() // Close first sends the responses that are queued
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

// Keep saves the listening sockets and the UDP sockets for a binary upgrade. files lists the descriptors that the new
// process must inherit.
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

// Inherit takes over the UDP sockets of the old process, so that their sessions can be restored, and closes those that
// are no longer configured. Reading starts only when the gateway listens.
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

// HoldDatagrams pauses the goroutines that read the sockets of udp accepts, and returns the functions that resume them.
func (ls Upgrade) HoldDatagrams() (held []func()) {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	for _, k := range ls.sockets {
		if k.datagrams != nil {
			held = append(held, k.datagrams.Conn.Hold())
		}
	}
	return held
}
