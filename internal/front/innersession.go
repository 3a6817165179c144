package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/wsproto"
)

// An innerSession says whether a proxied connection carries a resumable session of another gateway behind this one. A
// drain need not wait for such a client, which can resume through another member. The values are stored in snapshots.
type innerSession uint8

const (
	noInnerSession  innerSession = iota
	innerConfirmed               // The backend's response has confirmed a resumable session.
	innerAwaitsID                // The client is an EventSource that has not received an event ID yet.
	innerHasEventID              // The client's latest event ID was issued by a gateway.
)

// innerSessionOfSource returns the initial state for the request of an EventSource: whether it already has an event ID
// from a gateway, with which it could resume. Other readers of event streams are not tracked, because many of them
// never reconnect.
func innerSessionOfSource(head *http1.Request) innerSession {
	if resume.ParseRequest(head).Intent == resume.ResumeEvents {
		return innerHasEventID
	}
	return innerAwaitsID
}

// noteResponse records whether the status and headers of the backend's response let the client resume after a
// disconnect.
func (s *innerSession) noteResponse(status int, fields []http1.Field) {
	if _, confirmed := http1.Find(fields, resume.Header); confirmed {
		*s = innerConfirmed
	} else if *s != noInnerSession && !resume.IsResumable(status, fields) {
		*s = noInnerSession
	}
}

func (s *innerSession) watchesIDs() bool { return *s >= innerAwaitsID }

// noteEvents scans p, a part of an event stream, and records whether the latest event ID was issued by a gateway, so
// that the client can resume from it. An ID that spans two parts is missed.
func (s *innerSession) noteEvents(p []byte) {
	for s.watchesIDs() {
		_, rest, _ := bytes.Cut(p, []byte("\nid:"))
		end := bytes.IndexByte(rest, '\n')
		switch {
		case end < 0:
			return
		case resume.IsEventID(bytes.TrimSpace(rest[:end])):
			*s = innerHasEventID
		default:
			*s = noInnerSession
		}
		p = rest[end:]
	}
}

func (s *innerSession) canResume() bool { return *s == innerConfirmed || *s == innerHasEventID }

// Detach closes a proxied WebSocket with code during a graceful shutdown, if its client can resume the session through
// another cluster member. It reports whether it has begun to close. A client that has sent nothing yet stays connected,
// because a Close frame would end its session.
func (b *bridge) Detach(code wsproto.Code) bool {
	if !b.inner.canResume() || b.entry.In.Bytes == 0 {
		return false
	}
	b.entry.Ends(session.ByDrain)
	return b.closeWebSocket(code, "")
}

// Detach disconnects the client during a graceful shutdown, if it can resume its response or WebSocket through another
// cluster member. A WebSocket is closed with code. Detach reports false if it has left the client connected.
func (rc *requestContext) Detach(code wsproto.Code) bool {
	if rc.IsUpgraded() {
		return rc.bridge.Detach(code)
	}
	if rc.status == 0 || !rc.inner.canResume() {
		return false
	}
	rc.cancel(session.ByDrain)
	return true
}
