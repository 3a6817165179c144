package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// An innerSession is what a proxied connection has shown of a resumable session at a gateway behind this one. A drain
// need not wait for a client that continues such a session through another member. The numbers are part of snapshots.
type innerSession uint8

const (
	noInnerSession  innerSession = iota
	innerConfirmed               // the response has confirmed a session that the client has asked for
	innerAwaitsID                // the client is an EventSource that has no event ID yet
	innerHasEventID              // its latest ID is a gateway's
)

// innerSessionOfSource returns the state for the request of an EventSource. Other readers of event streams get IDs too,
// but many of them never reconnect.
func innerSessionOfSource(head *http1.Request) innerSession {
	if resume.ParseRequest(head).Intent == resume.ResumeEvents {
		return innerHasEventID
	}
	return innerAwaitsID
}

// noteResponse reads the head of the backend's response.
func (s *innerSession) noteResponse(status int, fields []http1.Field) {
	if _, confirmed := http1.Find(fields, resume.Header); confirmed {
		*s = innerConfirmed
	} else if *s != noInnerSession && !resume.IsResumable(status, fields) {
		*s = noInnerSession
	}
}

func (s *innerSession) watchesIDs() bool { return *s >= innerAwaitsID }

// noteEvents looks for IDs in a piece of the body. It overlooks one that spans two pieces.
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

// Detach implements [session.Session] for a WebSocket. Until the client has sent something, a Close frame would end its session.
func (b *bridge) Detach(code wsproto.Code) bool {
	if !b.inner.canResume() || b.entry.In.Bytes == 0 {
		return false
	}
	b.entry.Ends(session.ByDrain)
	return b.closeWebSocket(code, "")
}

// Detach implements [session.Session]. A response is cut behind what is queued for the client.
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
