package proxy

import (
	"bytes"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A HandoverSnapshot saves, for a binary upgrade, what is needed to move a client to another backend: its request,
// resume token and recent messages. Its field names are part of the snapshot format.
type HandoverSnapshot struct {
	Request *RequestSnapshot // Request is nil if nothing of the client's request is forwarded.
	Token   []byte
	NoToken bool
	Travels bool // The client is between two backends.
	Moved   bool
	Hops    uint8
	Answer  bool          // A message from the backend has been forwarded in part.
	Since   time.Duration // Since is how long the client has been waiting, or else connected.

	// QueuedAt is when the wait began, from upstream.WaitStartToWallClock. It is zero for a connected client.
	QueuedAt time.Time

	Sent, From   uint64 // Sent counts the messages sent to the backend. From numbers the oldest message saved for replay.
	Records      []byte
	Open, Partly bool // These are InMessage and Truncated of a [replay.Snapshot].
}

// noConnection is saved as the backend connection of a client that is between two backends. A release without
// handovers fails to restore it, and so closes the client with 1012 instead of dialing without the resume token.
var noConnection = &websocket.WebSocketSnapshot{Transport: -1}

func (f *handover) snapshot(p *pair) *HandoverSnapshot {
	held := f.Snapshot()
	k := &HandoverSnapshot{
		Token: f.token, NoToken: f.token == nil, Travels: f.moved && !p.isConnected(), Moved: f.moved, Hops: f.hops, Answer: f.midMessage,
		Since: clock() - f.waitingSince, Sent: held.Count, From: held.First, Records: held.Records, Open: held.InMessage, Partly: held.Truncated,
	}
	if p.isConnected() {
		k.Since = clock() - f.connectedAt
	} else {
		k.QueuedAt = upstream.WaitStartToWallClock(epoch.Add(f.waitingSince))
	}
	if f.request != nil {
		k.Request = f.request.snapshot()
	}
	return k
}

func (k *HandoverSnapshot) restore(s *Service) *handover {
	since := clock() - k.Since
	if !k.QueuedAt.IsZero() {
		since = upstream.WaitStartFromWallClock(k.QueuedAt).Sub(epoch)
	}
	held := replay.Snapshot{First: k.From, Count: k.Sent, Records: k.Records, InMessage: k.Open, Truncated: k.Partly}
	f := &handover{
		token: k.Token, moved: k.Moved, hops: k.Hops, midMessage: k.Answer, waitingSince: since, connectedAt: since,
		replayBuffer: replayBuffer{Buffer: held.Restore()},
	}
	if f.token == nil && !k.NoToken {
		f.token = []byte{}
	}
	if k.Request != nil {
		f.request = k.Request.clientRequest()
	}
	return f
}

func (q *clientRequest) snapshot() *RequestSnapshot {
	k := &RequestSnapshot{Host: q.host, Below: q.subpath, Query: q.query, Fields: headers.SplitLines(bytes.Clone(q.lines)), Addr: q.addr, Accept: q.accept, ID: q.id}
	if q.login != nil {
		k.User, k.Roles, k.Claims = q.login.User, q.login.Roles, q.login.Claims
	}
	return k
}

func (q *RequestSnapshot) clientRequest() *clientRequest {
	r := &clientRequest{host: q.Host, subpath: q.Below, query: q.Query, addr: q.Addr, accept: q.Accept, id: q.ID}
	for _, f := range q.Fields {
		r.lines = http1.AppendField(r.lines, f.Name, f.Value)
	}
	if q.User != "" || q.Roles != "" || q.Claims != "" {
		r.login = &headers.Login{User: q.User, Roles: q.Roles, Claims: q.Claims}
	}
	return r
}

// A HandoverStatsSnapshot saves [HandoverStats] for a binary upgrade. Its field names are part of the snapshot format.
type HandoverStatsSnapshot struct {
	Moved, TimedOut, TooMuch, InCircles uint64 // These count the handovers with each [HandoverResult].
	Again                               uint64 // Again counts the replayed messages.
	Gaps                                []byte // Gaps is the encoded histogram of the time without a backend.
}

func (s *HandoverStats) snapshot() *HandoverStatsSnapshot {
	t := s.Totals()
	return &HandoverStatsSnapshot{t.Results[moved], t.Results[timedOut], t.Results[notReplayable], t.Results[tooManyHops], t.Replayed, s.gaps.Encode()}
}

func (s *HandoverStats) restore(k *HandoverStatsSnapshot) {
	for i, n := range [numResults]uint64{k.Moved, k.TimedOut, k.TooMuch, k.InCircles} {
		s.results[i].Add(n)
	}
	s.replayed.Add(k.Again)
	s.gaps.Continue(k.Gaps)
}
