package session

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

func init() {
	columns.Register("websocket", new(KeptWebSocket))
	columns.Register("stream", new(KeptStream))
}

// A KeptWebSocket is a [WebSocket] on its way into the new process.
type KeptWebSocket struct {
	Transport int
	Decoder   *wsproto.KeptDecoder
	Held      []byte        // of a frame that has not arrived whole
	Silent    time.Duration // since the peer's last sign of life
	Pinged    bool
	Paused    bool
	InFrame   bool // see outgoing
	InMessage bool
	PingOwed  bool
	PongOwed  bool
	Pong      []byte
	Heartbeat []byte
	Progress  bool         // the client gets progress reports
	Marks     bool         // see Places
	Mover     string       // the client can move, and has not been asked to
	Deflate   *KeptDeflate // nil without permessage-deflate
	Extension *KeptExtension
	Deflates  bool    // the back end, whose WebSocket this is, takes compressed messages
	Mask      [4]byte // of the frame that we, the client, are sending
	Receiver  any     // of a client's; that of a back end belongs to the client's
	State     State   // of that to a back end; that of a client is in its Kept
	Throttle  *KeptThrottle
	Closing   *Closing

	// Of a backend; those of a client are in its Kept.
	In, Out  Volume
	Done     Workload      // see [Output.Done]
	Workload time.Duration // what is left; release 1.6.0 has only this
}

// A KeptDeflate has the compressed messages that are not complete, from the client and to it.
type KeptDeflate struct {
	Open    bool
	Op      wsproto.Opcode
	Message []byte
	Begun   bool // see deflating
	Part    []byte
}

// A KeptExtension is an [extension] in the same way; nil without one.
type KeptExtension struct {
	PingPong           bool
	Idle               time.Duration
	Quiet              time.Duration // since our last write
	OwedPing, OwedPong bool
	In                 wsx.KeptReceiver
	Out                wsx.KeptSender
}

// Keep implements [Conversation].
func (s *WebSocket) Keep(p Passage) (any, bool) {
	if s.shaking() {
		return nil, false
	}
	w := s.Worker()
	k := &KeptWebSocket{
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
			k.Deflate = x.deflate.keep()
		}
		if x.ext != nil {
			k.Extension = x.ext.keep(w)
		}
		if x.dialed != nil {
			k.Mask, k.State, k.Deflates = x.dialed.mask, s.State, x.dialed.deflates
			k.In, k.Out, k.Done = s.In, s.Out.Volume(), s.Out.Done(w, BackendSide)
			k.Workload = s.Out.Workload(w, BackendSide).sum()
		}
	}
	var ok bool
	if s.index == linked {
		k.State = s.State
	} else if !s.dials() {
		k.Mover = w.movers[&s.Entry]
		if h := s.heartbeat(); h != nil {
			k.Heartbeat = h.text
		}
		if k.Receiver, ok = s.recv.Keep(p); !ok {
			return nil, false
		}
	}
	if k.Throttle, ok = KeepThrottle(s.t, p); !ok {
		return nil, false
	}
	if job := s.pendingInflation(); job != nil && k.Throttle != nil {
		k.Throttle.Held = append(job.frame(), k.Throttle.Held...)
	}
	k.Transport, ok = p.Keep(Unthrottled(s.t))
	return k, ok
}

// Busy is for [Kept].Busy.
func (k *KeptWebSocket) Busy() bool {
	return k.Decoder != nil || k.InFrame || k.InMessage || k.Deflate != nil && (k.Deflate.Open || k.Deflate.Part != nil)
}

func (e *extension) keep(w *Worker) *KeptExtension {
	return &KeptExtension{
		PingPong: e.granted.PingPong, Idle: e.granted.Idle, Quiet: DurationOf(w.Ticks() - e.lastWrite),
		OwedPing: e.owedPing, OwedPong: e.owedPong, In: e.in.Keep(), Out: e.out.Keep(),
	}
}

func (k *KeptExtension) open(w *Worker) *extension {
	return &extension{
		granted: wsx.Extensions{PingPong: k.PingPong, Idle: k.Idle}, lastWrite: w.Ticks() - TicksOf(k.Quiet),
		owedPing: k.OwedPing, owedPong: k.OwedPong, in: k.In.Receiver(), out: k.Out.Sender(),
	}
}

func (c *compression) keep() *KeptDeflate {
	k := &KeptDeflate{Op: c.op, Begun: c.out.begun}
	if c.out.part != nil {
		k.Part = slices.Clone(c.out.part.B)
	}
	if c.message != nil {
		k.Open, k.Message = true, slices.Clone(c.message.B)
	}
	return k
}

// Continue goes on with a client's WebSocket as a conversation of r.
func (k *KeptWebSocket) Continue(w *Worker, about *Kept, r *Route, p Passage) {
	p.Continue(k.Transport, func(t Transport) Handler {
		s := &WebSocket{t: t, recv: Discard{}}
		w.Continue(s, about, r)
		k.restoreClient(s)
		w.SetMover(s, k.Mover)
		s.recv = r.Resume(s, k.Receiver, p)
		if k.Heartbeat != nil {
			s.recv = &heartbeat{Receiver: s.recv, ws: s, text: k.Heartbeat}
		}
		s.cutIfOrphaned()
		return s.HandlerFor(s)
	})
}

// restoreClient gives s what the connection of a client has.
func (k *KeptWebSocket) restoreClient(s *WebSocket) {
	w, r := s.Worker(), s.Route()
	k.restore(s)
	if k.Deflate != nil {
		c := newCompression(&r.Options)
		c.op = k.Deflate.Op
		if k.Deflate.Open {
			c.message = buffers.Clone(k.Deflate.Message)
		}
		c.out.begun = k.Deflate.Begun
		if k.Deflate.Part != nil {
			c.out.part = buffers.Clone(k.Deflate.Part)
		}
		s.more().deflate = c
	}
	if k.Extension != nil {
		s.more().ext = k.Extension.open(w)
	}
	r.Tune(s.t)
	s.t = k.Throttle.Restore(&s.Entry, s.t, s, Frames)
	if s.State == StateOpen {
		s.silence.allow(w, r.Options.Inactivity)
		s.arm()
	}
}

// ContinueDialed goes on with a WebSocket to a back end; nil when that is not there.
func (k *KeptWebSocket) ContinueDialed(w *Worker, d *Dialing, recv Receiver, p Passage) (s *WebSocket) {
	p.Continue(k.Transport, func(t Transport) Handler {
		s = &WebSocket{Entry: w.far(), t: t, recv: recv, extra: &extra{dialed: &dialed{Dialing: d, mask: k.Mask, deflates: k.Deflates}}}
		s.State, s.In = k.State, k.In
		s.Out.Restore(w, BackendSide, cmp.Or(k.Out, k.unreadMessages()), k.Done)
		k.restore(s)
		return s
	})
	return s
}

// unreadMessages returns as many messages as make up the workload of a backend.
func (k *KeptWebSocket) unreadMessages() Volume {
	return Volume{Messages: uint64(math.Ceil(k.Workload.Seconds() * backendMessagesPerSecond))}
}

// restore gives s what any WebSocket has.
func (k *KeptWebSocket) restore(s *WebSocket) {
	s.borrowIncoming(s.Worker())
	s.in.dec.Continue(k.Decoder)
	if k.Held != nil {
		s.in.held = buffers.Clone(k.Held)
	}
	s.returnIncoming(s.Worker())
	s.silence = silence((s.Worker().Ticks() - TicksOf(k.Silent)) << flagBits)
	if k.Pinged {
		s.silence |= pinged
		s.isReading() // for the next look
	}
	if k.Paused {
		s.silence |= paused
	}
	if s.SetProgress(k.Progress); k.Paused {
		s.reportPause()
	}
	s.out = outgoing{k.InFrame, k.InMessage}
	if k.PingOwed {
		s.more().ping = true
	}
	if k.Marks {
		s.more().marks = true
	}
	if k.PongOwed {
		s.more().pong = buffers.Clone(k.Pong)
	}
	if k.Closing != nil {
		s.more().closing = new(*k.Closing)
	} else if s.State == StateClosing { // in the snapshot of release 1.5.1
		s.more().closing = &Closing{Own: CloseFrame{Code: wsproto.CodeNormal}, Discards: !s.dials()}
	}
}

// A KeptStream is a [Stream] on its way into the new process.
type KeptStream struct {
	Transport int
	Receiver  any // as that of a KeptWebSocket
	Datagrams bool
	Message   any    // part of a datagram
	Framed    bool   // they come over a stream,
	Part      []byte // of which this is not a whole one yet
	Throttle  *KeptThrottle
	Closing   *streamClosing
	In, Out   Volume // of a backend that is closing
}

// opening is open for the transport that was kept.
func (k *KeptStream) opening(open func(Transport) Handler) func(Transport) Handler {
	if !k.Framed {
		return open
	}
	return AsDatagrams(func(t Transport) Handler {
		t.(*datagramStream).partial = k.Part
		return open(t)
	})
}

func (k *KeptStream) open(t Transport, recv Receiver) *Stream {
	s := &Stream{t: t, recv: recv, closing: k.Closing}
	if k.Datagrams {
		s.message = new(Assembler)
		s.message.Continue(k.Message)
	}
	return s
}

// Busy is for [Kept].Busy. Only datagrams have messages.
func (k *KeptStream) Busy() bool { return k.Message != nil }

// Keep implements [Conversation].
func (s *Stream) Keep(p Passage) (any, bool) {
	k, ok := new(KeptStream), true
	if s.index >= 0 {
		if k.Receiver, ok = s.recv.Keep(p); !ok {
			return nil, false
		}
	}
	if s.closing != nil {
		k.Closing, k.In, k.Out = new(*s.closing), s.In, s.Out.Volume()
	}
	if s.message != nil {
		k.Datagrams, k.Message = true, s.message.Keep()
	}
	if k.Throttle, ok = KeepThrottle(s.t, p); !ok {
		return nil, false
	}
	t := Unthrottled(s.t)
	if d, framed := t.(*datagramStream); framed {
		t, k.Framed, k.Part = d.Transport, true, slices.Clone(d.partial)
	}
	k.Transport, ok = p.Keep(t)
	return k, ok
}

// Continue goes on with a client's stream as a conversation of r.
func (k *KeptStream) Continue(w *Worker, about *Kept, r *Route, p Passage) {
	p.Continue(k.Transport, k.opening(func(t Transport) Handler {
		s := k.open(t, Discard{})
		w.Continue(s, about, r)
		r.Tune(t)
		s.t = k.Throttle.Restore(&s.Entry, t, s, s.framing())
		s.recv = r.Resume(s, k.Receiver, p)
		return HandlerOf(s.t, s)
	}))
}

// ContinueDialed goes on with a connection to a back end; nil when that is not there.
func (k *KeptStream) ContinueDialed(w *Worker, recv Receiver, p Passage) (s *Stream) {
	p.Continue(k.Transport, k.opening(func(t Transport) Handler {
		s = k.open(t, recv)
		s.Entry = w.far()
		if k.Closing != nil {
			s.State, s.In = StateClosing, k.In
			s.Out.Restore(w, BackendSide, k.Out, Workload{})
		}
		return s
	}))
	return s
}
