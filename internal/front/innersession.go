package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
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

// innerSessionOfSource returns whether an EventSource's request already carries an event ID from a gateway, with which
// it could resume. Other readers of event streams are not tracked, because many of them never reconnect.
func innerSessionOfSource(head *http1.Request) innerSession {
	if resume.ParseRequest(head).Intent == resume.ResumeEvents {
		return innerHasEventID
	}
	return innerAwaitsID
}

// noteResponse updates the state from the status and headers of the backend's response.
func (s *innerSession) noteResponse(status int, fields []http1.Field) {
	if _, confirmed := http1.Find(fields, resume.Header); confirmed {
		*s = innerConfirmed
	} else if *s != noInnerSession && !resume.IsResumable(status, fields) {
		*s = noInnerSession
	}
}

func (s *innerSession) watchesIDs() bool { return *s >= innerAwaitsID }

// noteEvents updates the state from the event IDs in p, a part of the response body. It misses an ID that spans two
// parts.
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

// Detach implements [session.Session]. It closes a WebSocket whose client can resume through another member. It leaves
// alone a client that has sent nothing yet, because a Close frame would end that client's session.
func (b *bridge) Detach(code wsproto.Code) bool {
	if !b.inner.canResume() || b.entry.In.Bytes == 0 {
		return false
	}
	b.entry.Ends(session.ByDrain)
	return b.closeWebSocket(code, "")
}

// Detach implements [session.Session]. If the client can resume through another member, the response is cut off after
// the queued output.
func (v *visit) Detach(code wsproto.Code) bool {
	if v.Tunnels() {
		return v.bridge.Detach(code)
	}
	if v.status == 0 || !v.inner.canResume() {
		return false
	}
	v.cancel(session.ByDrain)
	return true
}
