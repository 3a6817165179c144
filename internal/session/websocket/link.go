package websocket

import (
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A link is a [Conn] that is the current connection of a resumable session; see package resume. Its traffic is
// counted, but it is not listed as a session, and the session outlives it.

// A LinkReceiver gets the events of a link, the current connection of a resumable session. The last call is Closed if
// the link ends with a Close frame, and Failed otherwise.
type LinkReceiver interface {
	session.Receiver
	session.Forwarder
	// ReportProgress is called between two messages to send the client a progress report. next is the size of the
	// following message, or 0 if the report is only a sign of life.
	ReportProgress(next int64)
	// Failed is called when the connection is lost. err is a [*wsproto.CloseError] if the client violated the protocol.
	Failed(link session.Channel, err error)
	// ReportFault may send a last message to a client that violated the protocol, before the Close frame with code.
	ReportFault(code wsproto.Code)
	// SilenceLimits returns the idle time after which the client is pinged (0 for never), and the idle time after which
	// it counts as gone. ws.inactivity.timeout takes precedence. After a binary upgrade it is called before the
	// receiver has been given the link.
	SilenceLimits(link *Conn) (ping, limit time.Duration)
	// ClientGone is called when the client has been silent for the limit that SilenceLimits returned.
	ClientGone()
	// AbsentAfter returns how long the client may be silent before it counts as absent although its connection is open,
	// or 0 for never. If it is not 0, the gateway may answer a backend's pings for the client, because the receiver
	// detects a vanished client itself.
	AbsentAfter() time.Duration
}

// DiscardLink is a [LinkReceiver] that ignores all events.
type DiscardLink struct{ session.Discard }

// Failed ignores the loss of the connection.
func (DiscardLink) Failed(session.Channel, error) {}

// ReportFault sends nothing to a client that has violated the protocol.
func (DiscardLink) ReportFault(wsproto.Code) {}

// SilenceLimits returns zeros, so an idle client is neither pinged nor timed out.
func (DiscardLink) SilenceLimits(*Conn) (_, _ time.Duration) { return 0, 0 }

// ForwardClose reports false, so the client's Close frame is echoed at once.
func (DiscardLink) ForwardClose(session.Channel, wsproto.Code, []byte) bool { return false }

// PingPeer returns nil, so pings are answered and not forwarded.
func (DiscardLink) PingPeer(session.Channel) session.Channel { return nil }

// Forwarded does nothing, because no control frames are forwarded.
func (DiscardLink) Forwarded(session.Channel) {}

// ReportProgress sends the client no progress report.
func (DiscardLink) ReportProgress(int64) {}

// ClientGone ignores the client's idle timeout.
func (DiscardLink) ClientGone() {}

// AbsentAfter returns 0, so an idle client never counts as absent.
func (DiscardLink) AbsentAfter() time.Duration { return 0 }

// linkReceiver returns the receiver of s if s carries a resumable session, and nil otherwise.
func (s *Conn) linkReceiver() LinkReceiver {
	if !s.IsLink() {
		return nil
	}
	return s.recv.(LinkReceiver)
}

// forwarder returns the [session.Forwarder] for the control frames of s, or nil.
func (s *Conn) forwarder() session.Forwarder {
	if link := s.linkReceiver(); link != nil {
		return link
	}
	return s.recv.Pair()
}

// AcceptLink returns a connection for a resumable session on t, whose handshake at r is complete.
func AcceptLink(w *session.Worker, t session.Transport, r *session.Route, deflate bool, recv LinkReceiver) *Conn {
	s := &Conn{Entry: w.LinkEntry(r), t: t, recv: recv}
	t.SetHandler(s)
	if deflate {
		s.ensureExtra().deflate = newCompression(&r.Options, wsproto.DeflateTerms{})
	}
	s.silence.heard(w)
	s.applyOptions(r)
	return s
}

// SetLinkReceiver makes recv receive all further events of s, the current connection of a resumable session.
func (s *Conn) SetLinkReceiver(recv LinkReceiver) {
	s.recv = recv
	if s.inactivity() <= 0 {
		s.armLink()
	}
}

// ReassignLink makes s use the route, options and rate limits of carried, the resumable session whose current
// connection it is.
func (s *Conn) ReassignLink(carried session.Session) {
	w, r, owners := s.Worker(), carried.Route(), session.OwnersOf(carried)
	if s.Route() != r || len(owners) > 0 {
		stateOf(w).reply.settle()
		s.Tally = w.Tally(r, session.WebSockets)
		s.SetLinkOwners(owners)
		s.applyOptions(r)
	}
}

// finishLink tells a resumable session that s, its current connection, has closed or failed.
func (s *Conn) finishLink(code wsproto.Code, reason []byte, cause error) {
	s.Release()
	delete(s.loop().pinged, &s.Entry)
	if cause == nil && code != wsproto.CodeAbnormal {
		s.recv.Closed(s, code, reason)
	} else {
		s.linkReceiver().Failed(s, cause)
	}
}

// RestoreResumableConn restores the client connection of a resumable session after a binary upgrade, with recv as its
// receiver. It returns nil if the connection was not inherited.
func (k *WebSocketSnapshot) RestoreResumableConn(w *session.Worker, r *session.Route, recv LinkReceiver, p session.Passage) (s *Conn) {
	p.Continue(k.Transport, func(t session.Transport) session.Handler {
		s = &Conn{Entry: w.LinkEntry(r), t: t, recv: recv}
		s.State = k.State
		k.restoreClient(s)
		return s.HandlerFor(s)
	})
	return s
}
