package front

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

func init() { columns.Register("wse", new(KeptEmulated)) }

// A KeptEmulated is an [emulated] WebSocket on its way into the new process,
// with the requests that wait for their answer.
type KeptEmulated struct {
	Outlet   KeptOutlet
	ID       wse.ID
	Remote   netip.AddrPort
	Encoding uint8
	Up, Down int64         // the next sequence numbers
	Period   time.Duration // of heartbeats
	Pinged   time.Duration // since the last ping, or since there was nothing to ping for
	Partial  any           // of a message for the client

	Sequenced, Ping, PongOwed, Paused, PeerClosed, Served, Promised, TakesLast bool

	Poll     *KeptPoll
	Upload   *KeptUpload
	Receiver any
}

// A KeptPoll is a long-poll.
type KeptPoll struct {
	Request      KeptRequest
	NoSniff      bool
	ContentType  []byte
	CacheControl []byte
}

// A KeptUpload is an upstream request whose content has not arrived whole.
type KeptUpload struct {
	Request KeptRequest
	Decoder wse.KeptDecoder
	Body    http1.KeptBody
	Layers  uint8
}

// Keep implements [session.Keeper].
func (s *emulated) Keep(p session.Passage) (any, bool) {
	k := &KeptEmulated{
		ID: s.id, Remote: s.remote, Encoding: uint8(s.enc), Up: s.upSeq.Keep(), Down: s.downSeq.Keep(),
		Period: session.DurationOf(s.period), Pinged: s.since(s.pingTick), Partial: s.out.Keep(),
		Sequenced: s.is(modeSequenced), Ping: s.is(modePing), PongOwed: s.is(modePinged), Paused: s.is(modePaused),
		PeerClosed: s.is(modePeerClosed), Served: s.is(modeServed), Promised: s.is(modePromised), TakesLast: s.is(modeTakesLast),
	}
	var ok bool
	if k.Receiver, ok = session.KeepReceiver(s.recv, p); !ok {
		return nil, false
	}
	if x := s.poll; x != nil {
		k.Poll = &KeptPoll{NoSniff: s.late.noSniff, ContentType: bytes.Clone(s.late.contentType), CacheControl: bytes.Clone(s.late.cacheControl)}
		if k.Poll.Request, ok = x.describe(&s.late.delivery, p); !ok {
			return nil, false
		}
	}
	if u := s.up; u != nil {
		k.Upload = &KeptUpload{Decoder: u.dec.Keep(), Body: u.body.Keep(), Layers: uint8(u.opts.Layers)}
		if k.Upload.Request, ok = u.x.describe(&u.delivery, p); !ok {
			return nil, false
		}
	}
	k.Outlet, ok = s.outlet.keep(p)
	return k, ok
}

// Busy is for [session.Kept].Busy. An upload may end in the middle of a message.
func (k *KeptEmulated) Busy() bool { return k.Partial != nil || k.Upload != nil }

func (k *KeptEmulated) goOn(w *Worker, about *session.Kept, r *Route, p Passage) {
	s := &emulated{
		outlet: outlet{w: w, bound: boundOf(r)}, recv: session.Discard{}, route: r, id: k.ID, remote: k.Remote,
		period: session.TicksOf(k.Period), pingTick: w.Ticks() - session.TicksOf(k.Pinged), enc: wse.Encoding(k.Encoding),
	}
	s.upSeq.Continue(k.Up)
	s.downSeq.Continue(k.Down)
	s.out.Continue(k.Partial)
	for _, m := range []struct {
		mode emulatedMode
		on   bool
	}{
		{modeSequenced, k.Sequenced}, {modePing, k.Ping}, {modePinged, k.PongOwed}, {modePaused, k.Paused},
		{modePeerClosed, k.PeerClosed}, {modeServed, k.Served}, {modePromised, k.Promised}, {modeTakesLast, k.TakesLast},
	} {
		s.set(m.mode, m.on)
	}
	w.emulated[s.id] = s
	w.stray(&s.id)
	w.Continue(s, about, &r.Route)
	s.tally = s.Tally
	k.Outlet.goOn(&s.outlet, s, s, r, p)
	if k.PongOwed && s.t != nil {
		s.reading.Look(w.Worker, s.t) // for the next look
	}
	if s.State == session.StateClosing && s.t == nil && len(s.queued()) == 0 { // a response has carried our CLOSE
		s.clock = new(session.CloseClock)
	}
	if k.Poll != nil {
		k.Poll.goOn(s, p)
	}
	if k.Upload != nil {
		k.Upload.goOn(s, p)
	}
	s.recv = r.Resume(s, k.Receiver, p)
}

func (k *KeptPoll) goOn(s *emulated, p Passage) {
	k.Request.goOn(s, p, func(x *exchange, d delivery) {
		s.poll, x.poll, x.lastSession = x, s, s
		s.late = &pollRequest{d, k.NoSniff, k.ContentType, k.CacheControl}
		s.disarm()
		s.arm()
	})
}

func (k *KeptUpload) goOn(s *emulated, p Passage) {
	k.Request.goOn(s, p, func(x *exchange, d delivery) {
		u := &upload{s: s, x: x, dec: k.Decoder.Decoder(), body: k.Body.Body(), delivery: d, owned: true}
		u.opts = s.uploadOptions(wse.Layers(k.Layers))
		s.up, x.up, x.lastSession = u, u, s
		switch {
		case s.is(modePaused):
		case x.held != nil:
			u.throttled = true
			x.t.SetTimeout(session.Tick)
		default:
			x.t.SetTimeout(contentTimeout)
		}
	})
}
