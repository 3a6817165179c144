package resume

import (
	"iter"
	"net/netip"
	"slices"
	"time"
	"unique"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/runclock"
	"github.com/kzfast/kzfast/wsproto"
)

// This file saves and restores resumable sessions across a binary upgrade. A connection that cannot be transferred,
// such as one over HTTP/2, is left out, and its client resumes on a new one. Field names are part of the snapshot
// format.

func init() {
	columns.Register("resumable socket", new(SocketSnapshot))
	columns.Register("resumable stream", new(StreamSnapshot))
}

// A CoreSnapshot is the snapshot of a [core].
type CoreSnapshot struct {
	Key    uint64
	Secret []byte
	Client netip.AddrPort
	Grace  time.Duration
	Window int

	Credentials Credentials

	Waits        bool
	Waited, Left time.Duration
}

func (c *core) snapshot() CoreSnapshot {
	k := CoreSnapshot{Key: c.key, Secret: slices.Clone(c.secret[:]), Client: c.RemoteAddr(), Grace: c.options.Grace, Window: c.options.Window}
	k.Credentials = c.table.credentials[c.key]
	if w := c.wait; w != nil {
		k.Waits, k.Waited, k.Left = true, time.Since(w.since), runclock.Until(w.deadline)
	}
	return k
}

// restore restores the core of s from k, and adds s to the table. current holds the options of the session's route, or
// is nil if the route has no resumption any more.
func (t *Table) restore(s Session, k *CoreSnapshot, current *Options) {
	c := s.common()
	c.table, c.key, c.options = t, k.Key, current
	copy(c.secret[:], k.Secret)
	c.setClient(k.Client)
	if current == nil {
		c.options = &Options{Grace: k.Grace, Window: k.Window, Stats: &t.registry.orphans}
	} else if current.Grace != k.Grace || current.Window != k.Window {
		c.options = &Options{Grace: k.Grace, Window: k.Window, Stats: current.Stats, Credentials: current.Credentials, Silence: current.Silence}
	}
	t.put(s)
	c.Bind(slices.Clone(k.Credentials))
	t.registry.shards.LoadOrStore(shardOf(c.key), t)
}

// restoreWait restarts the timer with which s waits for its client. It uses the remaining time saved in k, or d if the
// session was not waiting.
func (k *CoreSnapshot) restoreWait(s Session, kind waitKind, d time.Duration) {
	if k.Waits {
		d = k.Left
	}
	startWait(s, kind, max(d, 0))
	w := s.common().wait
	w.since = w.since.Add(-k.Waited)
}

// A SocketSnapshot is the snapshot of a [Socket].
type SocketSnapshot struct {
	Core     CoreSnapshot
	Link     *websocket.WebSocketSnapshot // nil if the client is absent
	Receiver any
	Protocol string
	Mover    string

	Out                            replay.Snapshot
	Acked, Taken                   uint64
	Unsent, Owed                   int32
	Inbox                          []byte
	InboxWaiting, InboxWhole, Cost int
	Attempt                        uint32
	Code                           wsproto.Code
	Flags, MoreFlags               uint8
	Deflated                       bool
}

// Snapshot implements [session.Session].
func (s *Socket) Snapshot(p session.Passage) (_ any, ok bool) {
	k := &SocketSnapshot{
		Core: s.snapshot(), Protocol: s.Protocol(), Mover: s.Worker().MoveTokenOf(s),
		Out: s.out.Snapshot(), Acked: s.acked, Taken: s.taken, Unsent: s.unsent, Owed: s.owed,
		Attempt: s.attempt, Code: s.code, Flags: uint8(s.flags &^ (ackTimed | drainPosted)), Deflated: s.is(deflated), MoreFlags: uint8(s.flags &^ deflated >> 8),
	}
	if in := s.in; in != nil {
		k.Inbox, k.InboxWaiting, k.InboxWhole, k.Cost = slices.Clone(in.records.B[in.head:]), in.waiting-in.head, in.whole-in.head, in.cost
	}
	if s.link != nil {
		if link, ok := s.link.Snapshot(p); ok {
			k.Link = link.(*websocket.WebSocketSnapshot)
		}
	}
	if s.recv == (session.Discard{}) {
		return k, true
	}
	k.Receiver, ok = s.recv.Snapshot(p)
	return k, ok
}

// Busy reports whether a message is partly transferred, in which case a service of another type cannot take over. See
// [session.Snapshot].Busy.
func (k *SocketSnapshot) Busy() bool { return k.Out.InMessage || k.InboxWaiting > 0 }

// Evict implements [session.Session]. The next binary cannot resume the session, so it ends permanently.
func (s *Socket) Evict() { s.terminate(wsproto.CodeServiceRestart, "") }

// RestoreSocket restores a socket from its snapshot, as a session of the route r.
func (t *Table) RestoreSocket(k *SocketSnapshot, about *session.Snapshot, r *session.Route, current *Options, p session.Passage) {
	s := &Socket{
		recv: session.Discard{}, protocol: unique.Make(k.Protocol), out: k.Out.Restore(), acked: k.Acked, taken: k.Taken,
		unsent: k.Unsent, owed: k.Owed, attempt: k.Attempt, code: k.Code, flags: socketFlags(k.Flags) | socketFlags(k.MoreFlags)<<8,
	}
	if k.Deflated {
		s.flags |= deflated
	}
	if len(k.Inbox) > 0 {
		s.in = &inbox{records: buffers.Clone(k.Inbox), waiting: k.InboxWaiting, whole: k.InboxWhole, cost: k.Cost}
	}
	t.restore(s, &k.Core, current)
	t.w.Continue(s, about, r)
	t.w.SetMoveToken(s, k.Mover)
	if k.Link != nil {
		if s.link = k.Link.RestoreResumableConn(t.w, r, (*socketLink)(s), p); s.link != nil {
			s.link.ReassignLink(s)
		}
	}
	switch {
	case s.link == nil:
		s.forgetLink()
		k.Core.restoreWait(s, absent, s.options.Grace)
	case s.State == session.StateClosing, s.is(revoked):
		k.Core.restoreWait(s, closing, s.options.Grace+noticeTime)
		s.limitLastMessages()
	}
	s.charge(s.out.Cap() + s.in.size())
	t.acknowledgeLater(s)
	if s.State == session.StateClosing && k.Receiver == nil {
		return
	}
	if s.Discards() {
		s.releaseService(s.code, nil)
	}
	if s.recv = r.Resume(s, k.Receiver, p); !s.is(paused) {
		s.Resume()
	}
}

// A StreamSnapshot is the snapshot of a [Stream].
type StreamSnapshot struct {
	Core   CoreSnapshot
	Visit  any // the snapshot of the client's request; nil if the client is absent
	Source any // the backend side, as a [loophttp.HandlerSnapshot]; nil if the response has ended
	Header string

	History         replay.Snapshot
	End             uint64
	Parser          eventParser
	Unit, Outcome   uint8
	LoginLeft       time.Duration // the time until the client's login expires; 0 if it never does
	MissedLineStart bool
	Acknowledges    bool
	Unacked         uint32
	MCPSession      MCPSession
	Signer          signer
}

// Snapshot implements [session.Session].
func (s *Stream) Snapshot(p session.Passage) (_ any, ok bool) {
	k := s.snapshotAlone()
	if s.link != nil {
		if request, ok := s.link.Snapshot(p); ok {
			k.Visit, k.MissedLineStart = request, s.is(missedLineStart)
		} else if !s.awaitsResume() {
			return nil, false
		}
	}
	if s.source == nil {
		return k, true
	}
	source, ok := s.source.(loophttp.Snapshotter)
	if ok {
		k.Source, ok = source.Snapshot(p)
	}
	return k, ok
}

func (s *Stream) snapshotAlone() *StreamSnapshot {
	k := &StreamSnapshot{
		Core: s.snapshot(), Header: s.header.Value(), History: s.history.Snapshot(), End: s.end, Parser: s.parser,
		Unit: uint8(s.unit), Outcome: uint8(s.outcome), Acknowledges: s.is(acknowledges), Unacked: s.unacked,
		MCPSession: s.table.mcpSessions[s.key],
	}
	if signer := s.table.signers[s.key]; signer != nil {
		k.Signer = *signer
	}
	if s.login != nil {
		k.LoginLeft = max(time.Until(s.login.at), 1)
	}
	return k
}

// Snapshot implements [session.Session]. It saves nothing, because the stream's snapshot holds all the state.
func (l *streamLink) Snapshot(session.Passage) (any, bool) { return nil, true }

// Busy reports whether the response is unfinished, in which case a service of another type cannot take over. See
// [session.Snapshot].Busy.
func (k *StreamSnapshot) Busy() bool { return k.Source != nil }

// Lingering yields the snapshot and the route of each stream that has ended but can still be resumed.
func (t *Table) Lingering() iter.Seq2[*session.Snapshot, *session.Route] {
	return func(yield func(*session.Snapshot, *session.Route) bool) {
		for _, stream := range t.streams {
			if !stream.isWaiting(lingering) {
				continue
			}
			about := &session.Snapshot{Carrier: session.Requests, State: session.StateEnded, User: stream.wait.user, What: stream.snapshotAlone()}
			if !yield(about, stream.Route().Latest()) {
				return
			}
		}
	}
}

// RestoreStream restores a stream from its snapshot, as a session of the route r with the given HTTP handler.
// restoreRequest must restore the client's request from k.Visit with the given request handler, or return nil if the
// client's connection was not transferred.
func (t *Table) RestoreStream(
	k *StreamSnapshot, about *session.Snapshot, r *session.Route, handler loophttp.Handler, current *Options, p session.Passage,
	restoreRequest func(loophttp.RequestHandler) ClientRequest,
) *Stream {
	s := &Stream{
		header: unique.Make(k.Header), history: k.History.RestoreHistory(), end: k.End, parser: k.Parser,
		unit: unit(k.Unit), outcome: outcome(k.Outcome), unacked: k.Unacked,
	}
	if k.Acknowledges {
		s.flags |= acknowledges
	}
	t.restore(s, &k.Core, current)
	s.bindMCPSession(k.MCPSession)
	if signer := k.Signer; len(signer.Key) > 0 {
		signer.Key = slices.Clone(signer.Key)
		t.signers[s.key] = &signer
	}
	if about.State == session.StateEnded {
		s.Entry = t.w.Unlisted(r)
		s.State = session.StateEnded
		k.Core.restoreWait(s, lingering, 0)
		s.wait.user = about.User
		s.charge(s.history.Cap() + lingerCost)
		return s
	}
	t.w.Continue(s, about, r)
	if k.MissedLineStart {
		s.flags |= missedLineStart
	}
	if k.Visit != nil {
		s.link = restoreRequest((*streamLink)(s))
	}
	if s.link == nil {
		k.Core.restoreWait(s, absent, s.options.Grace)
	}
	if k.LoginLeft > 0 {
		s.expireAt(time.Now().Add(k.LoginLeft))
	}
	s.charge(s.history.Cap())
	s.scheduleSweep()
	if source, ok := k.Source.(loophttp.HandlerSnapshot); ok {
		if s.source = source.Continue(s.Body(), handler, p); s.source == nil {
			r.Lost.Add(1)
			s.finish(broken)
		} else {
			s.resumeSource() // the old process may have paused the backend for a connection that is now gone
		}
	}
	return s
}
