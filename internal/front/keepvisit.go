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

// A KeptVisit is the snapshot of an HTTP/1 request in flight at a site. Version 2 of the snapshot has added it. The
// timeout for the request body is the timer of the connection, which the engine restores.
type KeptVisit struct {
	Request session.KeptRequest
	Body    http1.KeptBody // of the request
	Size    int64          // of that body so far
	Status  int            // of the response; 0 before its head
	Head    int            // length of the request at the front of Request.Held, if it may be retried
	Retries uint8

	HTTP10, HalfClosed, Paused, Duplex, Unframed bool
	Chunked, CountsBytes                         bool // for a resumable stream, since version 3
	EventSource, Relayed, Varies                 bool // see delivery

	Life      time.Duration // until the login expires; 0 for never
	EndCode   wsproto.Code  // for a WebSocket, at the end of Life
	EndReason string
	Expiring  bool // the response ends with the login

	Offer    compression.Offer
	Encoding *KeptEncoding // nil unless the body is being compressed

	Signals *Signals // that a handshake has asked for
	Inner   innerSession
	Terms   resume.Terms

	Visitor any // a httpsite.KeptVisitor
}

// Busy is for [session.Kept].Busy: a service of another type cannot complete the request.
func (k *KeptVisit) Busy() bool { return true }

// Files returns the descriptors, other than connections, that the new process needs for the request.
func (k *KeptVisit) Files() []int {
	if f, ok := k.Visitor.(interface{ Files() []int }); ok {
		return f.Files()
	}
	return nil
}

// Keep implements [session.Session]. A tunnel goes on as a relay does. A request whose visitor has no snapshot begins
// anew if it can; see [Unanswered].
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
	if !ok || !session.Reads(p, 2) || v.encoding != nil && !session.Reads(p, 3) {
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
	if k.Request, ok = v.x.describe(&v.delivery, p); ok {
		k.Visitor, ok = visitor.Keep(p)
	}
	return k, ok
}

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
			v.limitSilence()
			v.watchLogin()
			v.restorePending()
		}
		return v.x
	})
	closing, ends := r.Service.(interface{ CloseCause() (wsproto.Code, string) })
	switch {
	case v == nil:
		closeFiles(k.Files())
	case v.x == nil: // the connection has ended already
	case ends:
		v.Revoke(closing.CloseCause())
	case visitor == nil:
		r.Lost.Add(1)
		v.Close(wsproto.CodeServiceRestart, "")
	case v.status != 0: // the site may have been waiting for the old process's pacer
		v.wakeIn(0)
	}
}

// restore returns the visit of k on t, unlisted and without a visitor. port is nil if nothing listens any more where t came in.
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
	if port == nil { // there are no routes for a retry or another request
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
