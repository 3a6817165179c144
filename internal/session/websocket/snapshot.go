package websocket

import (
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

func init() { columns.Register("websocket", new(WebSocketSnapshot)) }

// A WebSocketSnapshot is the snapshot of a [Conn] for a binary upgrade.
type WebSocketSnapshot struct {
	Transport int
	Decoder   *wsproto.KeptDecoder
	Held      []byte        // Held is the payload so far of an incomplete incoming frame.
	Silent    time.Duration // Silent is the time since the peer was last heard from.
	Pinged    bool
	Paused    bool
	InFrame   bool // An outgoing frame has been sent in part.
	InMessage bool
	PingOwed  bool
	PongOwed  bool
	Pong      []byte
	Heartbeat []byte
	Progress  bool                 // The client gets progress reports.
	Marks     bool                 // The client is sent position markers; see [session.Positions].
	Mover     string               // Mover is the client's [session.MoveToken], or "" once it was asked to move.
	Deflate   *CompressionSnapshot // Deflate is nil unless the client has negotiated permessage-deflate.
	Extension *ExtensionSnapshot
	Deflates  bool          // The peer is a backend that has negotiated permessage-deflate.
	Mask      [4]byte       // Mask is the masking key of the frame that is being sent to a backend.
	Receiver  any           // Receiver is the snapshot of the service's state. Only clients have one.
	State     session.State // State is set only for a backend, or for a resumable session's connection.
	Throttle  *session.ThrottleSnapshot
	Closing   *Closing

	// In and Out count the traffic of a backend connection. A client's traffic is in [session.Snapshot].
	In, Out session.Volume
	Done    session.Workload // Done estimates how long the backend has spent processing what it was sent.
}

// A CompressionSnapshot is the snapshot of a client's compression, with the incomplete messages from and to it.
type CompressionSnapshot struct {
	Terms   wsproto.DeflateTerms
	Open    bool
	Op      wsproto.Opcode
	Message []byte
	Begun   bool // The current outgoing message is being compressed.
	Part    []byte
	InFrame bool // The service has sent only a part of a frame.
}

// An ExtensionSnapshot saves the state of KAAZING's ping-pong and idle-timeout WebSocket extensions for a binary
// upgrade.
type ExtensionSnapshot struct {
	PingPong           bool
	Idle               time.Duration
	Quiet              time.Duration // Quiet is the time since the last write to the client.
	OwedPing, OwedPong bool
	In                 wsx.KeptReceiver
	Out                wsx.KeptSender
}

// Snapshot returns a *[WebSocketSnapshot] for a binary upgrade, and adds the connection to p. It reports false if the
// new process cannot take the session over, as during a handshake.
func (s *Conn) Snapshot(p session.Passage) (any, bool) {
	if s.isHandshaking() || needsTerms(s) && !session.CanReadSnapshot(p, termsVersion) {
		return nil, false
	}
	w := s.Worker()
	k := &WebSocketSnapshot{
		Decoder: s.decoder().Keep(), Silent: s.silence.lasts(w), Pinged: s.silence&pinged != 0, Paused: s.silence&paused != 0,
		InFrame: s.out.inFrame, InMessage: s.out.inMessage, Progress: s.HasProgress(), Held: slices.Clone(s.heldBytes()),
	}
	if x := s.extra; x != nil {
		k.PingOwed = x.ping
		if x.pong != nil {
			k.PongOwed, k.Pong = true, slices.Clone(x.pong.B)
		}
		k.Marks = x.marks
		if x.closing != nil {
			k.Closing = new(*x.closing)
		}
		if x.deflate != nil {
			k.Deflate = x.deflate.snapshot()
			k.InFrame = k.InFrame && !k.Deflate.InFrame // Clear the flag that holdClose sets.
		}
		if x.ext != nil {
			k.Extension = x.ext.snapshot(w)
		}
		if x.dialed != nil {
			k.Mask, k.State, k.Deflates = x.dialed.mask, s.State, x.dialed.deflates
			k.In, k.Out, k.Done = s.In, s.Out.Volume(), s.Out.Done(w, session.BackendSide)
		}
	}
	var ok bool
	if s.IsLink() {
		k.State = s.State
	} else if !s.isBackend() {
		k.Mover = w.MoveTokenOf(s)
		if h := s.heartbeat(); h != nil {
			k.Heartbeat = h.text
		}
		k.Receiver, ok = s.recv.Snapshot(p)
		if !ok {
			return nil, false
		}
	}
	k.Throttle = session.SnapshotThrottle(s.t)
	if job := s.pendingInflation(); job != nil && k.Throttle != nil {
		k.Throttle.Held = append(job.frame(), k.Throttle.Held...)
	}
	k.Transport, ok = p.Save(session.Unthrottled(s.t))
	return k, ok
}

// termsVersion is the first version of the snapshot format that has [CompressionSnapshot].Terms.
const termsVersion = 6

// needsTerms reports whether a process that does not know the terms of the client's compression could corrupt its
// messages, by decompressing them or by compressing with too large a window.
func needsTerms(s *Conn) bool {
	if s.extra == nil || s.extra.deflate == nil {
		return false
	}
	terms := s.extra.deflate.terms
	return terms.HasContext() || terms.HasSmallWindow() && !s.Route().Options.Plain
}

// Busy reports whether a message is incomplete in either direction; see [session.Snapshot.Busy].
func (k *WebSocketSnapshot) Busy() bool {
	isInflating := k.Deflate != nil && k.Deflate.Open
	isDeflating := k.Deflate != nil && k.Deflate.Part != nil
	return k.Decoder != nil || k.InFrame || k.InMessage || isInflating || isDeflating
}

func (e *extension) snapshot(w *session.Worker) *ExtensionSnapshot {
	return &ExtensionSnapshot{
		PingPong: e.granted.PingPong, Idle: e.granted.Idle, Quiet: session.DurationOf(w.Ticks() - e.lastWrite),
		OwedPing: e.owedPing, OwedPong: e.owedPong, In: e.in.Keep(), Out: e.out.Keep(),
	}
}

func (k *ExtensionSnapshot) open(w *session.Worker) *extension {
	return &extension{
		granted: wsx.Extensions{PingPong: k.PingPong, Idle: k.Idle}, lastWrite: w.Ticks() - session.TicksOf(k.Quiet),
		owedPing: k.OwedPing, owedPong: k.OwedPong, in: k.In.Receiver(), out: k.Out.Sender(),
	}
}

func (c *compression) snapshot() *CompressionSnapshot {
	k := &CompressionSnapshot{Terms: c.terms, Op: c.op, Begun: c.out.begun, InFrame: c.out.inFrame}
	if c.out.part != nil {
		k.Part = slices.Clone(c.out.part.B)
	}
	if c.message != nil {
		k.Open, k.Message = true, slices.Clone(c.message.B)
	}
	return k
}

// Continue restores a client's WebSocket after a binary upgrade, as a session of the route r. about has its ID and
// counters, and p supplies the inherited connection.
func (k *WebSocketSnapshot) Continue(w *session.Worker, about *session.Snapshot, r *session.Route, p session.Passage) {
	p.Continue(k.Transport, func(t session.Transport) session.Handler {
		s := &Conn{t: t, recv: session.Discard{}}
		w.Continue(s, about, r)
		k.restoreClient(s)
		w.SetMoveToken(s, k.Mover)
		s.recv = r.Resume(s, k.Receiver, p)
		if k.Heartbeat != nil {
			s.recv = &heartbeat{Receiver: s.recv, ws: s, text: k.Heartbeat}
		}
		s.cutIfOrphaned()
		evictIfUnreadable(s)
		return s.HandlerFor(s)
	})
}

// restoreClient restores the state of a client's connection, including its compression, extensions and throttle.
func (k *WebSocketSnapshot) restoreClient(s *Conn) {
	w, r := s.Worker(), s.Route()
	k.restore(s)
	if k.Deflate != nil {
		c := newCompression(&r.Options, k.Deflate.Terms)
		c.op = k.Deflate.Op
		if k.Deflate.Open {
			c.message = buffers.Clone(k.Deflate.Message)
		}
		c.out.begun = k.Deflate.Begun
		c.out.inFrame = k.Deflate.InFrame || k.Deflate.Part != nil
		if k.Deflate.Part != nil {
			c.out.part = buffers.Clone(k.Deflate.Part)
		}
		s.ensureExtra().deflate = c
		if k.Closing != nil && k.Closing.Own.Code != 0 {
			holdClose(s)
		}
	}
	if k.Extension != nil {
		s.ensureExtra().ext = k.Extension.open(w)
	}
	r.Tune(s.t)
	s.t = k.Throttle.Restore(&s.Entry, s.t, s, session.Frames)
	if s.State == session.StateOpen {
		s.silence.allow(w, r.Options.Inactivity)
		s.arm()
	}
}

// RestoreBackendConn restores a WebSocket to a backend. It returns nil if the connection was not inherited.
func (k *WebSocketSnapshot) RestoreBackendConn(w *session.Worker, d *session.Dialing, _ session.DialInfo, recv session.Receiver, p session.Passage) (backend session.Dialed) {
	if d == nil {
		d = new(session.Dialing)
	}
	p.Continue(k.Transport, func(t session.Transport) session.Handler {
		s := &Conn{Entry: w.BackendEntry(), t: t, recv: recv, extra: &extra{dialed: &dialed{Dialing: d, mask: k.Mask, deflates: k.Deflates}}}
		s.State, s.In = k.State, k.In
		s.Out.Restore(w, session.BackendSide, k.Out, k.Done)
		k.restore(s)
		backend = s
		return s
	})
	return backend
}

// restore restores the state that the connections of clients and backends have in common.
func (k *WebSocketSnapshot) restore(s *Conn) {
	s.borrowIncoming(s.loop())
	s.in.dec.Continue(k.Decoder)
	if k.Held != nil {
		s.in.held = buffers.Clone(k.Held)
	}
	s.returnIncoming(s.loop())
	s.silence = silence((s.Worker().Ticks() - session.TicksOf(k.Silent)) << flagBits)
	if k.Pinged {
		s.silence |= pinged
		s.isReading() // This records the baseline for the next check of the peer's progress.
	}
	if k.Paused {
		s.silence |= paused
	}
	s.SetProgress(k.Progress)
	if k.Paused {
		s.reportPause()
	}
	s.out = outgoing{k.InFrame, k.InMessage}
	if k.PingOwed {
		s.ensureExtra().ping = true
	}
	if k.Marks {
		s.ensureExtra().marks = true
	}
	if k.PongOwed {
		s.ensureExtra().pong = buffers.Clone(k.Pong)
	}
	if k.Closing != nil {
		s.ensureExtra().closing = new(*k.Closing)
	}
}
