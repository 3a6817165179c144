package front

import (
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/reload/columns"
	"github.com/kzfast/kzfast/internal/resume"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("visit", new(KeptVisit)) }

// A KeptVisit is the snapshot of an HTTP/1 request in flight, with which the new process completes it after a binary
// upgrade. It exists since snapshot version 2. The body timeout is not included, because the engine restores connection
// timers.
type KeptVisit struct {
	Request session.KeptRequest
	Body    http1.KeptBody // Body is the state of the parser of the request body.
	Size    int64          // Size is the number of request body bytes received so far.
	Status  int            // Status is the response status, or 0 if the head has not been sent.
	Head    int            // Head is the length of the request at the front of Request.Held, if it may be retried.
	Retries uint8

	HTTP10, HalfClosed, Paused, Duplex, Unframed bool
	Chunked, CountsBytes                         bool // These two are for resumable streams, since snapshot version 3.
	EventSource, Relayed, Varies                 bool // Set if the client is an EventSource, came through another member, or gets "Vary: Origin".

	Life      time.Duration // Life is the time until the login expires, or 0 if it never does.
	EndCode   wsproto.Code  // EndCode is the close code that a WebSocket gets when the login expires.
	EndReason string
	Expiring  bool // Expiring is set if the response is cut off when the login expires.

	Offer    compression.Offer
	Encoding *KeptEncoding // Encoding is nil unless the response body is being compressed.

	Signals *Signals // Signals are the control messages that a WebSocket handshake has asked for.
	Inner   innerSession
	Terms   resume.Terms

	Visitor any // Visitor is the snapshot of the request's handler, a [httpsite.KeptVisitor].
}

// Busy reports whether only the same type of service can restore this snapshot after a binary upgrade. That is always
// so for a request in flight.
func (k *KeptVisit) Busy() bool { return true }

// Files returns the descriptors, other than connections, that the new process needs for the request.
func (k *KeptVisit) Files() []int {
	if f, ok := k.Visitor.(interface{ Files() []int }); ok {
		return f.Files()
	}
	return nil
}

// Keep returns the request's snapshot for a binary upgrade, and reports whether the new process can take it over. After
// a 101 the snapshot is a [KeptRelay]. If the handler cannot save its state, the request is replayed where that is
// safe.
func (v *visit) Keep(p session.Passage) (any, bool) {
	end := &v.expiry
	if v.Tunnels() {
		k := &KeptRelay{Client: v.RemoteAddr()}
		if c := v.claim(); c != nil {
			k.setPlacement(c.Placement())
		}
		return v.keep(k, end, p)
	}
	v.flushEncoding()
	visitor, ok := v.visitor.(httpsite.Keeper)
	const visitSnapshot, encodingSnapshot = 2, 3 // These snapshot versions added KeptVisit and KeptEncoding.
	wouldLoseEncoding := v.encoding != nil && !session.Reads(p, encodingSnapshot)
	if !ok || !session.Reads(p, visitSnapshot) || wouldLoseEncoding {
		return keepUnanswered(v.x, p)
	}
	k := &KeptVisit{
		Body: v.body.Keep(), Size: v.bodySize, Status: v.status, Head: v.retryLen, Retries: v.x.admission.retries,
		HTTP10: v.http10, HalfClosed: v.x.halfClosed, Paused: v.paused, Duplex: v.duplex, Unframed: v.framing == unframed,
		EventSource: v.source, Relayed: v.relayed, Varies: v.varies, Chunked: v.framing == framedByUs, CountsBytes: v.countsBytes,
		Offer: v.offer, Encoding: v.encoding.keep(), Signals: v.frames.signals.snapshot(), Inner: v.inner,
		Terms: v.terms.Clone(),
	}
	if !end.at.IsZero() {
		k.Life, k.EndCode, k.EndReason, k.Expiring = max(time.Until(end.at), 1), end.code, end.reason, end.firm
	}
	k.Request, ok = v.x.snapshotRequest(&v.delivery, p)
	if ok {
		k.Visitor, ok = visitor.Keep(p)
	}
	return k, ok
}

// goOn restores the in-flight HTTP request from the snapshot k after a binary upgrade, and continues it on the route r.
func (k *KeptVisit) goOn(w *Worker, about *session.Kept, r *Route, p Passage) {
	var v *visit
	var visitor httpsite.Visitor
	p.Continue(k.Request.Stream, func(t session.Transport) session.Handler {
		v = k.restore(w, t, p.Port(k.Request.Stream, t), r)
		v.user = about.User
		w.Continue(v, about, &r.Route)
		v.maxBody = maxBodyOf(r, w.ownersOf(v))
		k.restoreExpiry(v)
		if kept, ok := k.Visitor.(httpsite.KeptVisitor); ok {
			visitor = kept.Continue(v, r.Site, p)
		}
		if visitor != nil {
			v.visitor = visitor
			v.restartHalfCloseTimer()
			v.watchLogin()
			v.restorePending()
		}
		return v.x
	})
	closing, ends := r.Service.(interface{ CloseCause() (wsproto.Code, string) })
	switch {
	case v == nil:
		closeFiles(k.Files())
	case v.x == nil: // The connection has already ended.
	case ends:
		v.Revoke(closing.CloseCause())
	case visitor == nil:
		r.Lost.Add(1)
		v.Close(wsproto.CodeServiceRestart, "")
	case v.status != 0: // The handler may have been waiting for a rate limit timer of the old process.
		v.wakeIn(0)
	}
}

// restore rebuilds the in-flight request on connection t after a binary upgrade. The caller has to add it to the
// worker's sessions and set its handler. port is nil if the listener that accepted t is gone.
func (k *KeptVisit) restore(w *Worker, t session.Transport, port *Port, r *Route) *visit {
	v := w.takeVisit()
	x := w.restoreExchange(&k.Request, t, port)
	v.x, v.visitor, v.delivery, v.countsBytes = x, httpsite.NoVisitor{}, restoreDelivery(&k.Request, r), k.CountsBytes
	v.terms, v.maxBody = k.Terms.Clone(), r.MaxBody
	v.source, v.relayed, v.varies = k.EventSource, k.Relayed, k.Varies
	v.body, v.bodySize, v.status, v.retryLen = k.Body.Body(), k.Size, k.Status, k.Head
	v.bodyDone, v.http10, v.paused, v.duplex = v.body.Done(), k.HTTP10, k.Paused, k.Duplex
	if k.Unframed {
		v.framing = unframed
	} else if k.Chunked {
		v.framing = framedByUs
	}
	v.offer, v.frames.signals, v.inner = k.Offer, k.Signals, k.Inner
	k.Encoding.restore(v)
	x.visit, x.admission.retries, x.halfClosed, x.bodyUnread = v, k.Retries, k.HalfClosed, !v.bodyDone
	v.startPacing()
	if port == nil { // Without a port there are no routes for a retry or another request.
		x.port, x.admission.retries, v.close = new(Port), maxRetries, true
	}
	if r.Options.Tune != nil {
		r.Tune(t)
	}
	return v
}

func (k *KeptVisit) restoreExpiry(v *visit) {
	if k.Life > 0 {
		v.expiry = accessDeadline{at: time.Now().Add(k.Life), code: k.EndCode, reason: k.EndReason}
	}
	if k.Expiring {
		v.expiry.arm(v, &v.Entry, 0)
	}
}

func closeFiles(fds []int) {
	for _, fd := range fds {
		_ = os.NewFile(uintptr(fd), "unused").Close()
	}
}
