package front

import (
	"cmp"
	"net"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("relay", new(KeptRelay)) }

// A KeptRelay is a [relay] on its way into the new process.
type KeptRelay struct {
	Near, Far int // numbers of the streams; -1 for one that has ended
	Client    netip.AddrPort
	Member    string
	Refused   bool          // the client is not listened to
	Life      time.Duration // until the login of its client expires; 0 for never

	EndCode         wsproto.Code // at the end of Life; 0 is 1000
	EndReason       string
	Frames          []byte // see passthrough.snapshot
	ClientFrames    []byte // see [wsproto.Cursor.Append]; nil if unknown
	CutOff          bool   // the client's bytes are dropped
	Unframed        bool   // the protocol does not show truncation
	NearEOF, FarEOF bool   // that side has half-closed
	BackEnd         string // URI, of an upgrade through a site
	HashKey         uint64 // by which Backend was chosen; 0 if unknown
	Pin             uint64 // see session.Placement, as for the next
	RelayedTo       netip.AddrPort
	Throttle        *session.KeptThrottle
	Signals         *Signals
	Inner           innerSession

	ToClient, ToServer KeptOutput
}

// A KeptOutput is a [session.Output] of a bridge.
type KeptOutput struct {
	Sent session.Volume
	Done session.Workload
}

func keepOutput(w *session.Worker, o *session.Output, to session.Side) KeptOutput {
	return KeptOutput{o.Volume(), o.Done(w, to)}
}

// restore sets o. A snapshot of release 1.6.0 or earlier has only the conversation's count, which then takes its place.
func (k KeptOutput) restore(w *session.Worker, o *session.Output, to session.Side, counted session.Volume) {
	o.Restore(w, to, cmp.Or(k.Sent, counted), k.Done)
}

// Busy is for [session.Kept].Busy: no service of another type can take over bytes that were never decoded.
func (k *KeptRelay) Busy() bool { return true }

// Evict implements [session.Session]. Only a WebSocket can be told that it is cut; anything else is reset.
func (y *relay) Evict() {
	if y.open && y.frames.state == passOpaque && y.near.t != nil {
		y.Ends(session.ByServer)
		y.near.t.Abort()
	}
	y.Close(wsproto.CodeServiceRestart, "")
}

// Keep implements [session.Session]. A relay that still asks a member is none yet: its client's
// request is [Unanswered].
func (y *relay) Keep(p session.Passage) (any, bool) {
	if y.asks() {
		return keepUnanswered(&y.near, p)
	}
	if !y.open { // it has ended without a response, and its connections are closing
		return nil, true
	}
	return y.keep(&KeptRelay{Client: y.remote, Member: y.member, Refused: y.deaf}, &y.expiry, p)
}

// keep adds the state of b and the end of the login to k.
func (b *bridge) keep(k *KeptRelay, expiry *accessDeadline, p session.Passage) (_ any, ok bool) {
	if b.hasHeartbeat() && !session.Reads(p, HeartbeatSnapshot) {
		return nil, false
	}
	k.Signals, k.Inner = b.frames.signals.snapshot(), b.inner
	if !expiry.at.IsZero() {
		k.Life, k.EndCode, k.EndReason = max(time.Until(expiry.at), 1), expiry.code, expiry.reason
	}
	k.Frames, k.Unframed, k.NearEOF, k.FarEOF = b.frames.snapshot(), !b.client.Framed, b.client.SawEOF, b.server.SawEOF
	if k.CutOff = b.frames.isCutOff; b.clientFrames != nil {
		k.ClientFrames = b.clientFrames.Append(nil)
	}
	k.ToClient = keepOutput(b.entry.Worker(), &b.sentToClient, session.ClientSide)
	k.ToServer = keepOutput(b.entry.Worker(), &b.sentToServer, session.BackendSide)
	k.Near, k.Far = -1, -1
	k.Throttle, ok = session.KeepThrottle(b.conn, p)
	if ok && b.client.Conn != nil {
		k.Near, ok = p.Keep(session.Unthrottled(b.conn))
	}
	if server, open := b.server.Conn.(session.Transport); ok && open {
		k.Far, ok = p.Keep(server)
	}
	return k, ok
}

func (k *KeptRelay) goOn(w *Worker, about *session.Kept, r *Route, p Passage) {
	y := w.newRelay()
	y.remote, y.member, y.open, y.deaf = k.Client, k.Member, true, k.Refused
	upgrade := &upgradeRelay{relay: y}
	if k.BackEnd == "" {
		w.Continue(y, about, &r.Route)
	} else {
		w.Continue(upgrade, about, &r.Route)
	}
	for _, end := range []struct {
		*relayEnd
		stream int
	}{{&y.near, k.Near}, {&y.far, k.Far}} {
		if end.stream >= 0 {
			p.Continue(end.stream, func(t session.Transport) session.Handler {
				end.t = t
				return end.relayEnd
			})
		}
	}
	y.join(&y.Entry, y.near.t, y.far.t, !k.Unframed)
	y.client.SawEOF, y.server.SawEOF = k.NearEOF, k.FarEOF
	y.frames.restore(k.Frames)
	k.ToClient.restore(w.Worker, &y.sentToClient, session.ClientSide, about.Out)
	k.ToServer.restore(w.Worker, &y.sentToServer, session.BackendSide, about.In)
	y.frames.isCutOff, y.clientFrames = k.CutOff, new(wsproto.Cursor)
	if _, known := y.clientFrames.Restore(k.ClientFrames); !known {
		y.clientFrames = nil
	}
	if y.frames.signals = k.Signals; k.Signals != nil {
		w.SetMover(y, k.Signals.Mover)
	}
	y.inner = k.Inner
	y.watchSilence()
	if y.near.t != nil && y.near.t.Pending() > 0 {
		y.watchBacklog(backlogStep)
	}
	y.throttle(&y.near, session.Unframed, k.Throttle)
	upgrade.restoreClaim(k, p)
	if lost := k.lostEnd(y); lost != nil {
		lost.Closed(net.ErrClosed)
		return
	}
	if f, ends := r.Service.(interface{ CloseCause() (wsproto.Code, string) }); ends {
		y.Revoke(f.CloseCause())
	} else if r.Balancer == nil && r.Site == nil {
		y.Close(wsproto.CodeGoingAway, "")
	} else if k.Life > 0 {
		y.expiry = accessDeadline{at: time.Now().Add(k.Life), code: cmp.Or(k.EndCode, wsproto.CodeNormal), reason: k.EndReason}
		y.expiry.arm(y, &y.Entry, 0)
	}
}

// lostEnd returns an end of y that was open in the old process and has not been restored, or nil. A stream is lost if its
// reverse tunnel has broken meanwhile. No event would follow, and the other end would stay open for as long as it is idle.
func (k *KeptRelay) lostEnd(y *relay) *relayEnd {
	switch {
	case k.Near >= 0 && y.near.t == nil:
		return &y.near
	case k.Far >= 0 && y.far.t == nil:
		return &y.far
	}
	return nil
}

// An upgradeRelay is an upgrade through a site after a reload: a relay that still counts as a connection to its back end,
// so that draining the back end closes it and waits for it.
type upgradeRelay struct {
	*relay
	claim session.Claim // nil if no site counts it
}

// Served implements [session.Session].
func (u *upgradeRelay) Served() any { return u.claim }

// Keep implements [session.Session].
func (u *upgradeRelay) Keep(p session.Passage) (any, bool) {
	k := &KeptRelay{Client: u.remote, Member: u.member, Refused: u.deaf}
	if u.claim != nil {
		k.setPlacement(u.claim.Placement())
	}
	return u.keep(k, &u.expiry, p)
}

func (k *KeptRelay) setPlacement(p session.Placement) {
	k.BackEnd, k.HashKey, k.Pin, k.RelayedTo = p.Backend, p.HashKey, p.Pin, p.RelayedTo
}

// restoreClaim has the site of p count the connection to the backend.
func (u *upgradeRelay) restoreClaim(k *KeptRelay, p Passage) {
	site, ok := p.(session.ClaimHolder)
	if !ok || k.BackEnd == "" || u.far.t == nil {
		return
	}
	u.claim = site.RestoreClaim(session.Placement{Backend: k.BackEnd, HashKey: k.HashKey, Pin: k.Pin, RelayedTo: k.RelayedTo}, u.far.t.RemoteAddr())
	u.far.t.SetHandler(claimedEnd{&u.far, u})
}

// A claimedEnd is the far end of an upgradeRelay.
type claimedEnd struct {
	*relayEnd
	upgrade *upgradeRelay
}

// Closed implements [session.Handler].
func (e claimedEnd) Closed(err error) {
	e.upgrade.claim.Left()
	e.relayEnd.Closed(err)
}
