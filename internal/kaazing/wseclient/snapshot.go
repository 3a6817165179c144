package wseclient

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/wsproto/wse"
)

func init() { columns.Register("emulated", new(EmulatedSnapshot)) }

// An EmulatedSnapshot is the snapshot of a [Conn] for a binary upgrade.
type EmulatedSnapshot struct {
	Addr                 netip.AddrPort
	State                session.State
	UpTarget, DownTarget string
	Ups, Downs           int64
	Polls, Paused        bool
	Silent, Idle         time.Duration
	Decoder              wse.KeptDecoder
	Message              any
	Out                  []byte
	Sending              int
	Up                   *RequesterSnapshot // nil unless an upstream request is in progress
	Down                 RequesterSnapshot
}

// A RequesterSnapshot is the snapshot of a [requester].
type RequesterSnapshot struct {
	Transport           int // the number of the saved connection, or notYetSent
	Held                []byte
	Begun, Heard, Lasts bool
	Body                http1.KeptBody
}

// notYetSent is the RequesterSnapshot.Transport of a downstream that is still being dialed. It tells the new process to
// send the request.
const notYetSent = -1

// Snapshot implements [session.Session]. It fails while two downstream requests overlap, which lasts for only one round
// trip.
func (e *Conn) Snapshot(p session.Passage) (any, bool) {
	if e.upTarget == "" || e.State == session.StateEnded || e.next != nil {
		return nil, false
	}
	k := &EmulatedSnapshot{
		Addr: e.to.Addr, State: e.State, UpTarget: e.upTarget, DownTarget: e.downTarget, Ups: e.ups, Downs: e.downs,
		Polls: e.polls, Paused: e.isHeld, Silent: e.silence(), Idle: e.idle,
		Decoder: e.dec.Keep(), Message: e.message.Keep(), Sending: e.sending,
	}
	if e.out != nil {
		k.Out = slices.Clone(e.out.B)
	}
	if e.up != nil && e.up.asked == sends {
		up, ok := e.up.keep(p)
		if !ok {
			return nil, false
		}
		k.Up = &up
	}
	if !e.down.connected {
		k.Down.Transport = notYetSent
		k.Downs--
		return k, true
	}
	var ok bool
	k.Down, ok = e.down.keep(p)
	return k, ok
}

func (q *requester) keep(p session.Passage) (k RequesterSnapshot, ok bool) {
	k = RequesterSnapshot{Held: slices.Clone(q.held), Begun: q.begun, Heard: q.heard, Lasts: q.lasts, Body: q.body.Keep()}
	k.Transport, ok = p.Save(q.t)
	return k, ok
}

// RestoreBackendConn recreates the session from its snapshot. It returns nil if one of its connections was not
// transferred.
func (k *EmulatedSnapshot) RestoreBackendConn(w *session.Worker, d *session.Dialing, to session.DialInfo, recv session.Receiver, p session.Passage) session.Dialed {
	if d == nil || !d.Emulated { // further requests could not be dialed without these settings
		return nil
	}
	to.Addr = k.Addr
	e := &Conn{
		Entry: w.BackendEntry(), Dialing: d, to: to, recv: recv, upTarget: k.UpTarget, downTarget: k.DownTarget, ups: k.Ups, downs: k.Downs,
		polls: k.Polls, idle: k.Idle, lastReadTick: w.Ticks() - session.TicksOf(k.Silent), isHeld: k.Paused, dec: k.Decoder.Decoder(), sending: k.Sending,
	}
	if k.Down.Transport == notYetSent {
		e.down = e.askDown(nil)
	} else if e.down = k.Down.restore(e, receives, p); e.down == nil {
		return nil
	}
	if k.Up != nil {
		if e.up = k.Up.restore(e, sends, p); e.up == nil {
			e.closeConns(session.Transport.Abort)
			return nil
		}
	}
	e.message.Continue(k.Message)
	if k.Paused {
		e.down.t.Pause()
	}
	if k.Out != nil {
		out := e.queue(len(k.Out))
		out.B = append(out.B, k.Out...)
	}
	if e.State = k.State; e.State == session.StateClosing {
		e.awaitClose()
	}
	e.down.t.SetTimeout(proxyDelay)
	return e
}

func (k *RequesterSnapshot) restore(e *Conn, asked request, p session.Passage) (q *requester) {
	p.Continue(k.Transport, func(t session.Transport) session.Handler {
		q = &requester{e: e, t: t, connected: true, asked: asked, held: k.Held, begun: k.Begun, heard: k.Heard, lasts: k.Lasts, body: k.Body.Body()}
		return q
	})
	return q
}
