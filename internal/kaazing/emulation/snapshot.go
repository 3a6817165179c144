package emulation

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/wsproto/wse"
)

func init() { columns.Register("wse", new(EmulatedSnapshot)) }

// An EmulatedSnapshot is the snapshot of a [WebSocket] for a binary upgrade, including its pending requests.
type EmulatedSnapshot struct {
	Outlet   streaming.KeptOutlet
	ID       wse.ID
	Remote   netip.AddrPort
	Encoding uint8
	Up, Down int64         // the next sequence numbers of upstream and downstream requests
	Period   time.Duration // the heartbeat interval
	Pinged   time.Duration // the time since the ping timer last restarted
	Partial  any           // an incomplete message for the client

	Sequenced, Ping, PongOwed, Paused, PeerClosed, Served, Promised, TakesLast bool

	Poll     *PollSnapshot
	Upload   *UploadSnapshot
	Receiver any
}

// A PollSnapshot is the snapshot of a waiting long-poll.
type PollSnapshot struct {
	Request      session.RequestSnapshot
	NoSniff      bool
	ContentType  []byte
	CacheControl []byte
}

// An UploadSnapshot is the snapshot of an upstream request whose body has not arrived completely.
type UploadSnapshot struct {
	Request session.RequestSnapshot
	Decoder wse.KeptDecoder
	Body    http1.KeptBody
	Layers  uint8
}

// Snapshot implements [session.Session].
func (s *WebSocket) Snapshot(p session.Passage) (any, bool) {
	k := &EmulatedSnapshot{
		ID: s.ID, Remote: s.RemoteAddr(), Encoding: uint8(s.enc), Up: s.upSeq.Keep(), Down: s.downSeq.Keep(),
		Period: session.DurationOf(s.period), Pinged: s.Since(s.pingTick), Partial: s.Partial.Keep(),
		Sequenced: s.is(modeSequenced), Ping: s.is(modePing), PongOwed: s.is(modePinged), Paused: s.is(modePaused),
		PeerClosed: s.is(modePeerClosed), Served: s.is(modeServed), Promised: s.is(modeIdleTimeout), TakesLast: s.is(modeTakesLast),
	}
	var ok bool
	if k.Receiver, ok = s.Receiver.Snapshot(p); !ok {
		return nil, false
	}
	if q := s.poll; q != nil {
		k.Poll = &PollSnapshot{NoSniff: q.head.noSniff, ContentType: q.head.contentType, CacheControl: q.head.cacheControl}
		if k.Poll.Request, ok = q.req.Snapshot(p); !ok {
			return nil, false
		}
	}
	if u := s.up; u != nil {
		k.Upload = &UploadSnapshot{Decoder: u.dec.Keep(), Body: u.body.Keep(), Layers: uint8(u.opts.Layers)}
		if k.Upload.Request, ok = u.req.Snapshot(p); !ok {
			return nil, false
		}
	}
	if z, isPadded := s.Conn.(*padded); isPadded {
		k.Outlet, ok = s.SnapshotOutput(z.Transport, p)
		k.Outlet.Padding = z.block
		k.Outlet.Sum, k.Outlet.Size = z.gzip.Keep()
	} else {
		k.Outlet, ok = s.SnapshotOutput(s.Conn, p)
	}
	return k, ok
}

// Busy reports whether a message may be incomplete in either direction; see [session.Snapshot].Busy.
func (k *EmulatedSnapshot) Busy() bool { return k.Partial != nil || k.Upload != nil }

// Restore recreates the session on the route r. It calls restoreRequests to restore the session's [Poll] and [Upload]
// before the service resumes.
func (k *EmulatedSnapshot) Restore(w *Table, about *session.Snapshot, r *session.Route, p session.Passage, restoreRequests func(*WebSocket)) {
	s := &WebSocket{
		Core: w.NewCore(k.ID, k.Remote, boundOf(r)), w: w,
		period: session.TicksOf(k.Period), pingTick: w.Ticks() - session.TicksOf(k.Pinged), enc: wse.Encoding(k.Encoding),
	}
	s.upSeq.Continue(k.Up)
	s.downSeq.Continue(k.Down)
	s.Partial.Continue(k.Partial)
	for _, m := range []struct {
		mode mode
		on   bool
	}{
		{modeSequenced, k.Sequenced}, {modePing, k.Ping}, {modePinged, k.PongOwed}, {modePaused, k.Paused},
		{modePeerClosed, k.PeerClosed}, {modeServed, k.Served}, {modeIdleTimeout, k.Promised}, {modeTakesLast, k.TakesLast},
	} {
		s.set(m.mode, m.on)
	}
	w.sockets[s.ID] = s
	s.Restore(s, &k.Outlet, about, r, p, func(t session.Transport) session.Transport {
		if k.Outlet.Padding <= 0 {
			return t
		}
		z := &padded{Filter: transport.Filter{Transport: t}, s: s, block: k.Outlet.Padding}
		z.gzip.Continue(k.Outlet.Sum, k.Outlet.Size)
		return z
	})
	if k.PongOwed && s.Conn != nil {
		s.reading.Check(w.Worker, s.Conn) // sets the baseline for the next check
	}
	if s.State == session.StateClosing && s.Conn == nil && !k.PeerClosed {
		s.Clock = new(session.CloseClock)
	}
	restoreRequests(s)
	s.Receiver = r.Resume(s, k.Receiver, p)
}

// Restore is like Begin, for a poll restored from a snapshot.
func (p *Poll) Restore(s *WebSocket, req Pending, k *PollSnapshot) {
	*p = Poll{s, req, newPollHead(k.NoSniff, k.ContentType, k.CacheControl)}
	s.poll, s.Previous[0] = p, req.Conn()
	s.Disarm()
	s.arm()
}

// Restore is like Begin, for an upload restored from a snapshot.
func (u *Upload) Restore(s *WebSocket, req Pending, k *UploadSnapshot) {
	*u = Upload{s: s, w: s.w, req: req, dec: k.Decoder.Decoder(), opts: uploadOptions(s, wse.Layers(k.Layers)), body: k.Body.Body()}
	s.up = u
	switch {
	case s.is(modePaused):
	case len(k.Request.Held) > 0:
		u.throttled = true
		req.Conn().SetTimeout(session.Tick)
	default:
		req.Conn().SetTimeout(s.w.bodyTimeout)
	}
}
