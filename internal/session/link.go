package session

import (
	"time"

	"github.com/kzfast/kzfast/wsproto"
)

// A link is a [WebSocket] that carries another conversation for a while: see package resume. Its traffic is counted, but
// it is not listed, and its end is not the end of a conversation.

// linked is the index in the [Entry] of a link.
const linked = -2

// A LinkReceiver gets the events of a link. Its last call is Closed after a Close frame, and otherwise Failed.
type LinkReceiver interface {
	Receiver
	Forwarder
	// ReportProgress is called between two messages. next is the size of the one that follows, or 0 for a sign of life.
	ReportProgress(next int64)
	// Failed says that the connection is lost. err is a [*wsproto.CloseError] if the client has broken a rule.
	Failed(link Channel, err error)
	// ReportFault may send a last message to a client that has broken a rule, before the Close frame with that code.
	ReportFault(code wsproto.Code)
	// SilenceLimits returns the silence after which the client is pinged, 0 for never, and that after which it is gone.
	// An upgrade calls it while it restores the link, before the receiver knows of it. ws.inactivity.timeout takes precedence.
	SilenceLimits(link *WebSocket) (ping, limit time.Duration)
	// ClientGone is called when the client has been silent for the limit.
	ClientGone()
	// AbsentAfter returns the silence after which the client counts as absent while its link is open, or 0 for never. The
	// receiver then ends the session of a vanished client itself, so a backend need not miss a Pong to learn of that.
	AbsentAfter() time.Duration
}

// Failed implements [LinkReceiver], as the following methods do.
func (Discard) Failed(Channel, error)                           {}
func (Discard) ReportFault(wsproto.Code)                        {}
func (Discard) SilenceLimits(*WebSocket) (_, _ time.Duration)   { return 0, 0 }
func (Discard) ForwardClose(Channel, wsproto.Code, []byte) bool { return false }
func (Discard) PingPeer(Channel) *WebSocket                     { return nil }
func (Discard) Forwarded(Channel)                               {}
func (Discard) ReportProgress(int64)                            {}
func (Discard) ClientGone()                                     {}
func (Discard) AbsentAfter() time.Duration                      { return 0 }

// linkReceiver returns the receiver of a link, and nil for any other WebSocket.
func (s *WebSocket) linkReceiver() LinkReceiver {
	if s.index != linked {
		return nil
	}
	return s.recv.(LinkReceiver)
}

// forwarder returns who passes on the control frames of s, or nil.
func (s *WebSocket) forwarder() Forwarder {
	if link := s.linkReceiver(); link != nil {
		return link
	}
	return s.recv.Pair()
}

// AcceptLink begins a link on t, whose handshake at r is complete.
func (w *Worker) AcceptLink(t Transport, r *Route, deflate bool, recv LinkReceiver) *WebSocket {
	s := &WebSocket{Entry: Entry{Tally: w.Tally(r, WebSockets), index: linked}, t: t, recv: recv}
	t.SetHandler(s)
	if deflate {
		s.more().deflate = newCompression(&r.Options)
	}
	s.silence.heard(w)
	s.applyOptions(r)
	return s
}

// SetLinkReceiver makes recv receive all further events of a link.
func (s *WebSocket) SetLinkReceiver(recv LinkReceiver) {
	if s.recv = recv; s.inactivity() <= 0 {
		s.armLink()
	}
}

// ReassignLink gives a link the route and the owners of its session.
func (s *WebSocket) ReassignLink(session Conversation) {
	w, r, owners := s.Worker(), session.entry().Route(), OwnersOf(session)
	if s.Route() != r || len(owners) > 0 {
		w.reply.settle()
		s.Tally = w.Tally(r, WebSockets)
		w.setOwners(&s.Entry, owners)
		s.applyOptions(r)
	}
}

// finishLink is [WebSocket.finish] for a link.
func (s *WebSocket) finishLink(code wsproto.Code, reason []byte, cause error) {
	s.marks |= told
	s.Resumes()
	delete(s.Worker().pinged, &s.Entry)
	s.Worker().setOwners(&s.Entry, nil)
	if cause == nil && code != wsproto.CodeAbnormal {
		s.recv.Closed(s, code, reason)
	} else {
		s.linkReceiver().Failed(s, cause)
	}
}

// ContinueLink continues a link of the old process. It returns nil if the connection is not there.
func (k *KeptWebSocket) ContinueLink(w *Worker, r *Route, recv LinkReceiver, p Passage) (s *WebSocket) {
	p.Continue(k.Transport, func(t Transport) Handler {
		s = &WebSocket{Entry: Entry{Tally: w.Tally(r, WebSockets), index: linked, State: k.State}, t: t, recv: recv}
		k.restoreClient(s)
		return s.HandlerFor(s)
	})
	return s
}

// Replace gives successor the place of c on the list, with its ID, counts, login and limits. c is not listed any more.
func (w *Worker) Replace(c, successor Conversation) {
	from, to := c.entry(), successor.entry()
	*to = *from
	w.conversations.put(int(to.index), successor)
	from.index = -1
	moveKey(w.users, from, to)
	moveKey(w.targets, from, to)
	moveKey(w.accesses, from, to)
	moveKey(w.clients, from, to)
	moveKey(w.limits.claims, from, to)
	moveKey(w.limits.owners, from, to)
}

func moveKey[V any](m map[*Entry]V, from, to *Entry) {
	if v, ok := m[from]; ok {
		delete(m, from)
		m[to] = v
	}
}

// IsListed reports whether lists, drains and reloads see the conversation.
func (e *Entry) IsListed() bool { return e.index >= 0 }
