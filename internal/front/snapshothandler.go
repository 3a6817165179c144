package front

import (
	"os"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/resume"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("visit", new(RequestContextSnapshot)) }

// A RequestContextSnapshot is the snapshot of an HTTP/1 request in flight, with which the new process completes it
// after a binary upgrade. The body timeout is not included, because the engine
// restores connection timers.
type RequestContextSnapshot struct {
	Request session.RequestSnapshot
	Body    http1.KeptBody // Body is the state of the parser of the request body.
	Size    int64          // Size is the number of request body bytes received so far.
	Status  int            // Status is the response status, or 0 if the head has not been sent.
	Head    int            // Head is the length of the request at the front of Request.Held, if it may be retried.
	Retries uint8

	HTTP10, HalfClosed, Paused, Duplex, Unframed bool
	Chunked, CountsBytes                         bool // Set if the gateway chunks the body, and if the client resumes by byte offset.
	EventSource, Relayed, Varies                 bool // Set if the client is an EventSource, came through another member, or gets "Vary: Origin".

	Life      time.Duration // Life is the time until the login expires, or 0 if it never does.
	EndCode   wsproto.Code  // EndCode is the close code that a WebSocket gets when the login expires.
	EndReason string
	Expiring  bool // Expiring is set if the response is cut off when the login expires.

	Offer    compression.Offer
	Encoding *EncodingSnapshot // Encoding is nil unless the response body is being compressed.

	Signals *Signals // Signals are the control messages that a WebSocket handshake has asked for.
	Inner   innerSession
	Terms   resume.Terms

	Visitor any // Visitor is the snapshot of the request's handler, a [loophttp.HandlerSnapshot].
}

// Busy reports whether only the same type of service can restore this snapshot after a binary upgrade. That is always
// so for a request in flight.
func (k *RequestContextSnapshot) Busy() bool { return true }

// Files returns the descriptors, other than connections, that the new process needs for the request.
func (k *RequestContextSnapshot) Files() []int {
	if f, ok := k.Visitor.(interface{ Files() []int }); ok {
		return f.Files()
	}
	return nil
}

// Snapshot returns the request's snapshot for a binary upgrade, and reports whether the new process can take it over.
// After a 101 the snapshot is a [RelaySnapshot]. If the handler cannot save its state, the request is replayed where
// that is safe.
func (rc *requestContext) Snapshot(p session.Passage) (any, bool) {
	end := &rc.expiry
	if rc.IsUpgraded() {
		k := &RelaySnapshot{Client: rc.RemoteAddr()}
		if c := rc.claim(); c != nil {
			k.setPlacement(c.Placement())
		}
		return rc.snapshot(k, end, p)
	}
	rc.flushEncoding()
	handler, ok := rc.handler.(loophttp.Snapshotter)
	if !ok {
		return saveReplayable(rc.x, p)
	}
	k := &RequestContextSnapshot{
		Body: rc.body.Keep(), Size: rc.bodySize, Status: rc.status, Head: rc.retryLen, Retries: rc.x.admission.retries,
		HTTP10: rc.http10, HalfClosed: rc.x.halfClosed, Paused: rc.paused, Duplex: rc.duplex, Unframed: rc.framing == unframed,
		EventSource: rc.source, Relayed: rc.relayed, Varies: rc.varies, Chunked: rc.framing == framedByChunks, CountsBytes: rc.countsBytes,
		Offer: rc.offer, Encoding: rc.encoding.snapshot(), Signals: rc.frames.signals.snapshot(), Inner: rc.inner,
		Terms: rc.terms.Clone(),
	}
	if !end.at.IsZero() {
		k.Life, k.EndCode, k.EndReason, k.Expiring = max(time.Until(end.at), 1), end.code, end.reason, end.abortsResponse
	}
	k.Request, ok = rc.x.snapshotRequest(&rc.delivery, p)
	if ok {
		k.Visitor, ok = handler.Snapshot(p)
	}
	return k, ok
}

// restoreSession restores the in-flight HTTP request from the snapshot k after a binary upgrade, and continues it on
// the route r.
func (k *RequestContextSnapshot) restoreSession(w *Worker, about *session.Snapshot, r *Route, p Passage) {
	var rc *requestContext
	var handler loophttp.RequestHandler
	p.Continue(k.Request.Stream, func(t session.Transport) session.Handler {
		rc = k.restore(w, t, p.Port(k.Request.Stream, t), r)
		rc.user = about.User
		w.Continue(rc, about, &r.Route)
		owners := w.ownersOf(rc)
		rc.maxBody, rc.cookieLogin = maxBodyOf(r, owners), rc.cookieLogin || slices.ContainsFunc(owners, hasCookieLogin)
		k.restoreExpiry(rc)
		if snapshot, ok := k.Visitor.(loophttp.HandlerSnapshot); ok {
			handler = snapshot.Continue(rc, r.Handler, p)
		}
		if handler != nil {
			rc.handler = handler
			rc.restartHalfCloseTimer()
			rc.watchLogin()
			rc.restorePending()
		}
		return rc.x
	})
	closing, ends := r.Service.(interface{ CloseCause() (wsproto.Code, string) })
	switch {
	case rc == nil:
		closeFiles(k.Files())
	case rc.x == nil: // The connection has already ended.
	case ends:
		rc.Revoke(closing.CloseCause())
	case handler == nil:
		r.Lost.Add(1)
		rc.Close(wsproto.CodeServiceRestart, "")
	case rc.status != 0: // Wake the handler, which may have been waiting for a rate limit timer of the old process.
		rc.wakeIn(0)
	}
}

// restore rebuilds the in-flight request on connection t after a binary upgrade. The caller has to add it to the
// worker's sessions and set its handler. port is nil if the listener that accepted t is gone.
func (k *RequestContextSnapshot) restore(w *Worker, t session.Transport, port *Port, r *Route) *requestContext {
	rc := w.takeRequestContext()
	x := w.restoreExchange(&k.Request, t, port)
	rc.x, rc.handler, rc.delivery, rc.countsBytes = x, loophttp.NopRequestHandler{}, restoreDelivery(&k.Request, r), k.CountsBytes
	rc.terms, rc.maxBody = k.Terms.Clone(), r.MaxBody
	rc.source, rc.relayed, rc.varies = k.EventSource, k.Relayed, k.Varies
	rc.body, rc.bodySize, rc.status, rc.retryLen = k.Body.Body(), k.Size, k.Status, k.Head
	rc.bodyDone, rc.http10, rc.paused, rc.duplex = rc.body.Done(), k.HTTP10, k.Paused, k.Duplex
	if k.Unframed {
		rc.framing = unframed
	} else if k.Chunked {
		rc.framing = framedByChunks
	}
	rc.offer, rc.frames.signals, rc.inner = k.Offer, k.Signals, k.Inner
	k.Encoding.restore(rc)
	x.rc, x.admission.retries, x.halfClosed, x.bodyUnread = rc, k.Retries, k.HalfClosed, !rc.bodyDone
	rc.startPacing()
	if port == nil { // Without a port there are no routes for a retry or another request.
		x.port, x.admission.retries, rc.close = new(Port), maxRetries, true
	}
	if r.Options.Tune != nil {
		r.Tune(t)
	}
	return rc
}

func (k *RequestContextSnapshot) restoreExpiry(rc *requestContext) {
	if k.Life > 0 {
		rc.expiry = accessDeadline{at: time.Now().Add(k.Life), code: k.EndCode, reason: k.EndReason}
	}
	if k.Expiring {
		rc.expiry.arm(rc, &rc.Entry, 0)
	}
}

func closeFiles(fds []int) {
	for _, fd := range fds {
		_ = os.NewFile(uintptr(fd), "unused").Close()
	}
}
