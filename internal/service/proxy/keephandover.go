package proxy

import (
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/replay"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A HandoverSnapshot is a [handover] across a reload. Its field names are part of the saved state.
type HandoverSnapshot struct {
	Request *KeptRequest // nil for a handshake of our own
	Token   []byte
	NoToken bool
	Travels bool // the client is between two backends
	Moved   bool
	Hops    uint8
	Answer  bool          // handover.midMessage
	Since   time.Duration // how long ago it began to wait, or got its backend

	QueuedAt time.Time // when it began to wait, by upstream.KeepWaitStart; zero with a backend, and up to 1.7.0

	Sent, From   uint64 // see replay.Snapshot: Count and First
	Records      []byte
	Open, Partly bool // InMessage and Truncated
}

// noConnection stands for the backend of a client that is between two. A release without handover would dial without
// the token; this makes it close the client with 1012 instead.
var noConnection = &websocket.KeptWebSocket{Transport: -1}

func (f *handover) snapshot(p *pair) *HandoverSnapshot {
	held := f.Snapshot()
	k := &HandoverSnapshot{
		Token: f.token, NoToken: f.token == nil, Travels: f.moved && !p.isConnected(), Moved: f.moved, Hops: f.hops, Answer: f.midMessage,
		Since: clock() - f.waitingSince, Sent: held.Count, From: held.First, Records: held.Records, Open: held.InMessage, Partly: held.Truncated,
	}
	if p.isConnected() {
		k.Since = clock() - f.connectedAt
	} else {
		k.QueuedAt = upstream.KeepWaitStart(epoch.Add(f.waitingSince))
	}
	if f.request != nil {
		k.Request = f.request.snapshot()
	}
	return k
}

func (k *HandoverSnapshot) restore(s *Service) *handover {
	since := clock() - k.Since
	if !k.QueuedAt.IsZero() {
		since = upstream.RestoreWaitStart(k.QueuedAt).Sub(epoch)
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

func (q *clientRequest) snapshot() *KeptRequest {
	k := &KeptRequest{Host: q.host, Below: q.below, Query: q.query, Fields: q.fields, Addr: q.addr, Accept: q.accept, ID: q.id}
	if q.login != nil {
		k.User, k.Roles = q.login.User, q.login.Roles
	}
	return k
}

func (q *KeptRequest) clientRequest() *clientRequest {
	r := &clientRequest{host: q.Host, below: q.Below, query: q.Query, fields: q.Fields, addr: q.Addr, accept: q.Accept, id: q.ID}
	if q.User != "" || q.Roles != "" {
		r.login = &headers.Login{User: q.User, Roles: q.Roles}
	}
	return r
}

// A HandoverStatsSnapshot is [HandoverStats] across a reload. Its field names are part of the saved state.
type HandoverStatsSnapshot struct {
	Moved, TimedOut, TooMuch, InCircles uint64 // by HandoverResult
	Again                               uint64 // replayed messages
	Gaps                                []byte // from delay.Histogram.Keep
}

func (s *HandoverStats) snapshot() *HandoverStatsSnapshot {
	t := s.Totals()
	return &HandoverStatsSnapshot{t.Results[moved], t.Results[timedOut], t.Results[notReplayable], t.Results[tooManyHops], t.Replayed, s.gaps.Keep()}
}

func (s *HandoverStats) restore(k *HandoverStatsSnapshot) {
	for i, n := range [numResults]uint64{k.Moved, k.TimedOut, k.TooMuch, k.InCircles} {
		s.results[i].Add(n)
	}
	s.replayed.Add(k.Again)
	s.gaps.Continue(k.Gaps)
}
