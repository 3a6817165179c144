//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// A Kept is a conn on its way into the new process, which has the same
// descriptors.
type Kept struct {
	FD      int
	Port    netip.AddrPort // that it came to; zero if it was dialled
	State   uint32         // bit i stands for lasting[i]; see also keptResetting and keptWasReset
	Timer   time.Duration  // until it fires; 0: it is not set
	Limit   int            // see SetLimit
	High    int            // see SetHighWater
	Pending []byte         // written, and not taken by the kernel
	Lent    []KeptChunk    // the same behind Pending, from the first bytes on that were lent
	TLS     *KeptTLS       // nil for plain text

	carried  *Carried
	interest flags // with which the poller has it already; see [Loop.ContinuePoller]
}

// IsCarried reports whether the conn has no socket.
func (k *Kept) IsCarried() bool { return k.FD < noFile }

// CarriedBy says with what such a conn goes on. Without it, it is reset.
func (k *Kept) CarriedBy(x *Carried) { k.carried = x }

// A KeptChunk is a part of what is queued. What many conns were lent is one slice for all, which
// package columns writes once.
type KeptChunk struct {
	Bytes []byte
	Sent  int // bytes at the front that are gone
	Lent  bool
}

// lasting are the flags of a conn that mean the same in the new process. Others may follow.
var lasting = [...]flags{flagPaused, flagEOF, flagOver, flagHalfClose, flagClosing, flagNoLinger, flagFinSent, flagUnheard}

// Resume undoes [Conn.Pause], for a handler that begins anew in the new process.
func (k *Kept) Resume() { k.State &^= 1 }

// Stranded reports whether it will be.
func (k *Kept) Stranded() bool { return k.IsCarried() && (k.carried == nil || k.carried.by == nil) }

// Keep describes c, which goes on as it is until the process is replaced. It reports false
// for a conn that is not established.
func (c *Conn) Keep() (k Kept, ok bool) {
	if c.flags&(flagDead|flagConnecting|flagMoving) != 0 {
		return k, false
	}
	l := c.loop.Load()
	if c.isCarried() && !l.carriedOf(c).by.Lasts() {
		return k, false
	}
	k = Kept{FD: int(c.fd), Port: l.engine.ports.address(c.port()), Limit: int(c.limit) * limitUnit, High: int(c.high) * highUnit}
	for i, f := range lasting {
		if c.flags&f != 0 {
			k.State |= 1 << i
		}
	}
	if l.resetting[c] {
		k.State |= keptResetting
	}
	if l.causes[c] != nil {
		k.State |= keptWasReset
	}
	if c.Closing() { // only the pacing of this loop has paused it
		k.Resume()
	}
	if c.timer.next != nil {
		k.Timer = max(time.Duration(c.due)-time.Duration(l.engine.now()), 1) * tick
	}
	if c.Closing() && k.Timer == 0 { // the next process must give it up too
		k.Timer = l.engine.opts.CloseTimeout
	}
	if c.out != nil {
		c.out.keep(&k)
	}
	return k, true
}

func (o *outbound) keep(k *Kept) {
	off := o.off
	for i := range o.chunks {
		switch b := o.chunks[i].bytes(); {
		case o.chunks[i].pooled == nil:
			k.Lent = append(k.Lent, KeptChunk{b, off, true})
		case k.Lent != nil:
			k.Lent = append(k.Lent, KeptChunk{Bytes: slices.Clone(b)})
		default:
			k.Pending = append(k.Pending, b[off:]...)
		}
		off = 0
	}
}

func (o *outbound) goOn(l *Loop, k *Kept) {
	o.add(l, k.Pending)
	for _, part := range k.Lent {
		if b := part.Bytes[part.Sent:]; part.Lent {
			o.lend(b)
		} else {
			o.add(l, b)
		}
	}
}

// Closing reports whether c only waits for its end: what is queued, or the peer's FIN.
func (c *Conn) Closing() bool { return c.flags&flagClosing != 0 }

// Accepted reports whether c has come to a listener.
func (c *Conn) Accepted() bool { return c.loop.Load().engine.ports.address(c.port()).IsValid() }

// CatchUp delivers the events that a step of [Engine.Freeze] has caused, without reading from any socket.
func (l *Loop) CatchUp() {
	for range freezeRounds {
		if l.settle(); l.catchUp() == 0 {
			return
		}
	}
}

// TryBind reports why [Engine.Listen] could not open addr now. It does not listen, so it takes no client from anybody.
func TryBind(addr netip.AddrPort, o ListenOptions) error {
	fd, err := listenSocket(addr, sharing{o.ReusePort, o.IPv6Only}, new(Options))
	if err == nil {
		sysClose(fd)
	}
	return err
}

// Conns calls fn for each conn of the loop with its descriptor and the handler above it, or
// above the TLS over it.
func (l *Loop) Conns(fn func(fd int, c *Conn, h Handler)) {
	l.each(func(c *Conn) {
		h := c.handler
		if t, ok := h.(*TLS); ok {
			h = t.up
		}
		fn(int(c.fd), c, h)
	})
}

// Continue goes on with a conn of the old process, which open gets as a new one. prefix, if
// there is any, is the first that its handler reads. Without open the conn is closed as
// the old process has begun to. Loop only.
func (l *Loop) Continue(k *Kept, prefix []byte, open func(*Conn) Handler) {
	l.resume(k, open, func(c *Conn) { c.deliver(l, prefix) })
}

// ContinueTLS is Continue for a conn with TLS. chain is [KeptTLS.Chain], parsed.
func (l *Loop) ContinueTLS(k *Kept, chain []*x509.Certificate, prefix []byte, open func(*TLS) Handler) {
	t := k.TLS.open(chain)
	l.resume(k, func(c *Conn) Handler {
		t.c = c
		t.begin(open)
		return t
	}, func(*Conn) { t.resume(prefix) })
}

// portAt is the number of the port at addr.
func (l *Loop) portAt(addr netip.AddrPort) uint8 {
	if addr != l.lastPort.addr {
		l.lastPort.addr, l.lastPort.number = addr, l.engine.ports.number(addr, "")
	}
	return l.lastPort.number
}

func (l *Loop) resume(k *Kept, open func(*Conn) Handler, opened func(*Conn)) {
	var c *Conn
	if k.IsCarried() && !k.Stranded() {
		c = l.newCarried(k.carried, l.portAt(k.Port))
	} else {
		c = l.newConn(max(k.FD, noFile), l.portAt(k.Port))
	}
	lost := c.fd == noFile
	c.flags |= k.interest
	for i, f := range lasting {
		if k.State&(1<<i) != 0 {
			c.flags |= f
		}
	}
	if k.State&keptResetting != 0 {
		l.resetting[c] = true
	}
	if k.State&keptWasReset != 0 {
		l.causes[c] = syscall.ECONNRESET
	}
	c.SetLimit(k.Limit)
	c.SetHighWater(k.High)
	if len(k.Pending)+len(k.Lent) > 0 {
		c.out = l.takeOut()
		c.out.goOn(l, k)
		c.flags |= flagBlocked
		l.engine.pending.Add(int64(c.out.own()))
	}
	if open == nil {
		open = func(*Conn) Handler { return leftOver{} }
	}
	if l.admit(c, open); lost {
		c.fail(syscall.ECONNRESET)
	}
	if c.flags&flagDead != 0 {
		return
	}
	if k.Timer > 0 && c.timer.next == nil {
		c.setTimer(k.Timer)
	}
	if c.isCarried() {
		l.carriedOf(c).Writable() // its carrier does not know that it waits
	}
	l.watchAdopted(c)
	opened(c)
}

// A leftOver is the handler of a conn that only has to be closed.
type leftOver struct{}

func (leftOver) Data([]byte)  {}
func (leftOver) EOF()         {}
func (leftOver) Drained()     {}
func (leftOver) Timeout()     {}
func (leftOver) Closed(error) {}

// A KeptTLS is what our record layer knows of a connection: its secrets, not its keys.
type KeptTLS struct {
	Suite   uint16
	Client  bool // we are
	Ended   bool // the peer has sent its close_notify
	Told    bool // the handler knows
	Update  bool // we owe a KeyUpdate
	Updates uint8
	Head    []byte // of a handshake message under way
	In, Out KeptSecret
	Part    []byte // of a record
	Chain   []byte // verified certificates of the client, its own first, in DER
}

// A KeptSecret protects one direction.
type KeptSecret struct {
	Secret [secretSize]byte
	Tail   [maxSecret - secretSize]byte // of a longer secret
	Next   uint64                       // number of the next record
}

// Keep is [Conn.Keep]. It also reports false for a connection whose record layer is that of
// crypto/tls, as with a CBC cipher.
func (t *TLS) Keep() (k Kept, ok bool) {
	if !t.ours() || t.up == nil || t.flags&plainNext != 0 {
		return k, false
	}
	if k, ok = t.c.Keep(); !ok {
		return k, false
	}
	k.TLS = &KeptTLS{
		Suite: suites[t.suite].id, Client: t.flags&recordClient != 0, Ended: t.flags&endOwed != 0, Told: t.flags&endTold != 0, Update: t.flags&updateOwed != 0,
		Updates: t.updates, Head: slices.Clone(t.head[:t.headLen]),
		In: KeptSecret{Secret: t.rx.secret, Next: t.rx.seq}, Out: KeptSecret{Secret: t.tx.secret, Next: t.tx.seq},
	}
	if t.tails != nil {
		k.TLS.In.Tail, k.TLS.Out.Tail = t.tails.rx, t.tails.tx
	}
	if t.part != nil {
		k.TLS.Part = slices.Clone(t.part.b)
	}
	if t.lib != nil && t.lib.state != nil && len(t.lib.state.VerifiedChains) > 0 {
		for _, c := range t.lib.state.VerifiedChains[0] {
			k.TLS.Chain = append(k.TLS.Chain, c.Raw...)
		}
	}
	return k, true
}

func (k *KeptTLS) open(chain []*x509.Certificate) *TLS {
	t := &TLS{records: records{
		rx: direction{k.In.Secret, k.In.Next}, tx: direction{k.Out.Secret, k.Out.Next}, updates: k.Updates, headLen: uint8(len(k.Head)),
	}}
	t.suite = suiteNumber(k.Suite)
	if suites[t.suite].secretLen() > secretSize {
		t.tails = &secretTails{k.In.Tail, k.Out.Tail}
	}
	copy(t.head[:], k.Head)
	for _, f := range []struct {
		on   bool
		flag recordFlags
	}{{k.Client, recordClient}, {k.Ended, endOwed}, {k.Told, endTold}, {k.Update, updateOwed}} {
		if f.on {
			t.flags |= f.flag
		}
	}
	if len(k.Part) > 0 {
		t.part = &part{b: k.Part}
	}
	if len(chain) > 0 {
		t.lib = &memConn{state: &tls.ConnectionState{
			Version: t.version(), HandshakeComplete: true, CipherSuite: k.Suite,
			PeerCertificates: chain, VerifiedChains: [][]*x509.Certificate{chain},
		}}
	}
	return t
}
