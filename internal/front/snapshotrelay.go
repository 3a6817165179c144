package front

import (
	"cmp"
	"net"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("relay", new(RelaySnapshot)) }

// A RelaySnapshot is the snapshot, for a binary upgrade, of a connection whose bytes are proxied to another cluster
// member or, after a 101 response, to a backend.
type RelaySnapshot struct {
	Near, Far int // The connection numbers of the client and the server in the snapshot, or -1 for a closed one.
	Client    netip.AddrPort
	Member    string
	Refused   bool          // Refused is set if the client's input is discarded, as after an error response.
	Life      time.Duration // Life is the time until the client's login expires, or 0 if it never does.

	EndCode         wsproto.Code // EndCode is the close code to send when the login expires. 0 means 1000.
	EndReason       string
	Frames          []byte // Frames is the position in the server's frames, from passthrough.snapshot.
	ClientFrames    []byte // ClientFrames is the position in the client's frames, or nil if it is unknown.
	CutOff          bool   // CutOff is set if the client's access has been revoked.
	Unframed        bool   // Unframed is set if the protocol does not let a peer detect truncated data.
	NearEOF, FarEOF bool   // Whether the client and the server, respectively, have half-closed.
	BackEnd         string // BackEnd is the backend's URI for a proxied upgrade, and empty for a relay to a member.
	HashKey         uint64 // HashKey is the hash by which the backend was chosen, or 0 if it is unknown.
	Pin             uint64 // Pin ties the client's sticky session to the backend, or is 0. See [session.Placement].
	RelayedTo       netip.AddrPort
	Throttle        *session.ThrottleSnapshot
	Signals         *Signals
	Inner           innerSession

	ToClient, ToServer OutputSnapshot
}

// An OutputSnapshot is the snapshot, for a binary upgrade, of the traffic counters for one direction of a proxied
// connection.
type OutputSnapshot struct {
	Sent session.Volume
	Done session.Workload
}

func snapshotOutput(w *session.Worker, o *session.Output, to session.Side) OutputSnapshot {
	return OutputSnapshot{o.Volume(), o.Done(w, to)}
}

// Busy reports whether the connection has state that only the same type of service can restore after a binary upgrade.
// That is always so, because its bytes were never decoded into messages.
func (k *RelaySnapshot) Busy() bool { return true }

// Evict closes a connection that cannot survive a binary upgrade. A WebSocket gets close code 1012. Other protocols
// cannot signal the interruption, so their connection is reset.
func (y *relay) Evict() {
	if y.open && y.frames.state == passOpaque && y.clientEnd.t != nil {
		y.Ends(session.ByServer)
		y.clientEnd.t.Abort()
	}
	y.Close(wsproto.CodeServiceRestart, "")
}

// Snapshot returns the relay's snapshot for a binary upgrade, and reports whether the new process can take it over. If
// the other member has not responded yet, the snapshot is nil and the client's request is replayed.
func (y *relay) Snapshot(p session.Passage) (any, bool) {
	if y.awaitsMember() {
		return saveReplayable(&y.clientEnd, p)
	}
	if !y.open { // The relay has ended without a response, and its connections are closing.
		return nil, true
	}
	return y.snapshot(&RelaySnapshot{Client: y.remote, Member: y.member, Refused: y.discardsInput}, &y.expiry, p)
}

// snapshot saves the proxied connection's state and the login's expiry in k, the snapshot for a binary upgrade. It
// reports false if the new process cannot take the connection over.
func (b *bridge) snapshot(k *RelaySnapshot, expiry *accessDeadline, p session.Passage) (_ any, ok bool) {
	k.Signals, k.Inner = b.frames.signals.snapshot(), b.inner
	if !expiry.at.IsZero() {
		k.Life, k.EndCode, k.EndReason = max(time.Until(expiry.at), 1), expiry.code, expiry.reason
	}
	k.Frames, k.Unframed, k.NearEOF, k.FarEOF = b.frames.snapshot(), !b.client.Framed, b.client.SawEOF, b.server.SawEOF
	k.CutOff = b.frames.isCutOff
	if b.clientFrames != nil {
		k.ClientFrames = b.clientFrames.Append(nil)
	}
	k.ToClient = snapshotOutput(b.entry.Worker(), &b.sentToClient, session.ClientSide)
	k.ToServer = snapshotOutput(b.entry.Worker(), &b.sentToServer, session.BackendSide)
	k.Near, k.Far = -1, -1
	k.Throttle, ok = session.SnapshotThrottle(b.conn), true
	if b.client.Conn != nil {
		k.Near, ok = p.Save(session.Unthrottled(b.conn))
	}
	if server, open := b.server.Conn.(session.Transport); ok && open {
		k.Far, ok = p.Save(server)
	}
	return k, ok
}

// restoreSession restores the proxied connection from the snapshot k after a binary upgrade, and attaches it to the
// route r.
func (k *RelaySnapshot) restoreSession(w *Worker, about *session.Snapshot, r *Route, p Passage) {
	y := w.newRelay()
	y.remote, y.member, y.open, y.discardsInput = k.Client, k.Member, true, k.Refused
	upgrade := &upgradeRelay{relay: y}
	if k.BackEnd == "" {
		w.Continue(y, about, &r.Route)
	} else {
		w.Continue(upgrade, about, &r.Route)
	}
	for _, end := range []struct {
		*relayEnd
		stream int
	}{{&y.clientEnd, k.Near}, {&y.serverEnd, k.Far}} {
		if end.stream >= 0 {
			p.Continue(end.stream, func(t session.Transport) session.Handler {
				end.t = t
				return end.relayEnd
			})
		}
	}
	y.join(&y.Entry, y.clientEnd.t, y.serverEnd.t, !k.Unframed)
	y.client.SawEOF, y.server.SawEOF = k.NearEOF, k.FarEOF
	y.frames.restore(k.Frames)
	y.sentToClient.Restore(w.Worker, session.ClientSide, k.ToClient.Sent, k.ToClient.Done)
	y.sentToServer.Restore(w.Worker, session.BackendSide, k.ToServer.Sent, k.ToServer.Done)
	y.frames.isCutOff, y.clientFrames = k.CutOff, new(wsproto.Cursor)
	if _, known := y.clientFrames.Restore(k.ClientFrames); !known {
		y.clientFrames = nil
	}
	y.restoreFirstClose()
	y.frames.signals = k.Signals
	if k.Signals != nil {
		w.SetMoveToken(y, k.Signals.Mover)
	}
	y.inner = k.Inner
	y.watchSilence()
	if y.clientEnd.t != nil && y.clientEnd.t.Pending() > 0 {
		y.watchBacklog(backlogStep)
	}
	y.throttle(&y.clientEnd, session.Unframed, k.Throttle)
	upgrade.restoreClaim(k, p)
	if lost := k.lostEnd(y); lost != nil {
		lost.Closed(net.ErrClosed)
		return
	}
	if f, ends := r.Service.(interface{ CloseCause() (wsproto.Code, string) }); ends {
		y.Revoke(f.CloseCause())
	} else if r.Balancer == nil && r.Handler == nil {
		y.Close(wsproto.CodeGoingAway, "")
	} else if k.Life > 0 {
		y.expiry = accessDeadline{at: time.Now().Add(k.Life), code: cmp.Or(k.EndCode, wsproto.CodeNormal), reason: k.EndReason}
		y.expiry.arm(y, &y.Entry, 0)
	}
}

// restoreFirstClose records what the restored frame positions reveal about a closing handshake that began in the old
// process. The snapshot has neither the content of the Close frames nor their order.
func (b *bridge) restoreFirstClose() {
	var senders []session.Party
	if b.hasClientClosed() {
		senders = append(senders, session.Client)
	}
	if b.frames.cursor.SawClose() {
		senders = append(senders, session.Backend)
	}
	if b.frames.closing() {
		senders = append(senders, session.Gateway)
	}
	if len(senders) > 0 || b.clientFrames == nil {
		b.firstClose.Missed()
	}
	switch {
	case len(senders) == 1 && b.clientFrames != nil:
		b.entry.EndedBy(senders[0], nil)
	case len(senders) > 0:
		b.entry.EndedBy(session.Unknown, nil)
	}
}

// lostEnd returns the side of y, client or server, that was open before a binary upgrade but could not be restored, or
// nil. That happens if a reverse tunnel has broken meanwhile. No close event follows, so the caller has to end the
// other side.
func (k *RelaySnapshot) lostEnd(y *relay) *relayEnd {
	switch {
	case k.Near >= 0 && y.clientEnd.t == nil:
		return &y.clientEnd
	case k.Far >= 0 && y.serverEnd.t == nil:
		return &y.serverEnd
	}
	return nil
}

// An upgradeRelay is a proxied WebSocket, or another connection that has switched protocols, as restored after a binary
// upgrade. It still counts as a connection to its backend, so that draining the backend closes it and waits for it.
type upgradeRelay struct {
	*relay
	claim session.Claim // This handle counts the connection towards its backend's load. It is nil if no service tracks the backend.
}

// Served returns the handle that counts this connection at its backend, or nil if it is not counted.
func (u *upgradeRelay) Served() any { return u.claim }

// Snapshot returns the connection's snapshot for a binary upgrade, including its choice of backend, and reports whether
// the new process can take it over.
func (u *upgradeRelay) Snapshot(p session.Passage) (any, bool) {
	k := &RelaySnapshot{Client: u.remote, Member: u.member, Refused: u.discardsInput}
	if u.claim != nil {
		k.setPlacement(u.claim.Placement())
	}
	return u.snapshot(k, &u.expiry, p)
}

func (k *RelaySnapshot) setPlacement(p session.Placement) {
	k.BackEnd, k.HashKey, k.Pin, k.RelayedTo = p.Backend, p.HashKey, p.Pin, p.RelayedTo
}

// restoreClaim adds the connection to its backend's connection count again after a binary upgrade.
func (u *upgradeRelay) restoreClaim(k *RelaySnapshot, p Passage) {
	holder, ok := p.(session.ClaimHolder)
	if !ok || k.BackEnd == "" || u.serverEnd.t == nil {
		return
	}
	u.claim = holder.RestoreClaim(session.Placement{Backend: k.BackEnd, HashKey: k.HashKey, Pin: k.Pin, RelayedTo: k.RelayedTo}, u.serverEnd.t.RemoteAddr())
	u.serverEnd.t.SetHandler(claimedEnd{&u.serverEnd, u})
}

// A claimedEnd handles the events of a backend connection that was restored after a binary upgrade, and removes it from
// the backend's connection count when it closes.
type claimedEnd struct {
	*relayEnd
	upgrade *upgradeRelay
}

// Closed removes the connection from its backend's connection count, and ends the client's side too.
func (e claimedEnd) Closed(err error) {
	e.upgrade.claim.Disconnected()
	e.relayEnd.Closed(err)
}
