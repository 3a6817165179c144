package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/sse"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// An EventSource is how pages read event streams (HTML standard, §9.2). Two things set it apart
// from the vendor's client:
//
//   - It gives up for good after any answer but a stream. So what is only refused for now is
//     answered by a stream that ends at once, after which it comes back.
//   - After a loss some browsers return to where a redirect has led, not to the balancer. So it
//     is not redirected.

// NamesPlace reports whether the client of r comes back to its place in a feed.
func NamesPlace(r *http1.Request) bool {
	id, _ := r.Header("Last-Event-ID")
	return len(lastEventID(r, id)) > 0
}

// lastEventID returns the id with which a client returns to an event stream, given its Last-Event-ID header. Polyfills and
// pages that open a new EventSource cannot set headers, and use the query. The header wins: a browser reconnects with the
// URL that it began with.
func lastEventID(r *http1.Request, header []byte) []byte {
	if len(header) > 0 {
		return header
	}
	if id := sse.LastEventID(r); id != nil {
		return id
	}
	return session.Position(r)
}

// readerHeaders are the request headers with which libraries built on fetch read an event stream.
var readerHeaders = [...]string{"last-event-id", "cache-control", "kz-position", "kz-session"}

// allowReaderHeaders adds those that the preflight req asks for to its response.
func (req *request) allowReaderHeaders() {
	if req.target.Place != resolve.PlaceEvents && req.target.Place != resolve.PlaceBalancer && req.route.Resumption == nil || len(req.cors) == 0 {
		return
	}
	for _, name := range readerHeaders {
		if req.Head.HasToken("Access-Control-Request-Headers", name) {
			req.cors = append(req.cors, http1.Field{Name: []byte("Access-Control-Allow-Headers"), Value: []byte(name)})
		}
	}
}

// IsEventSource reports whether r comes from one, or from a library that is like it. The vendor's
// client does not name the type, or has reserved parameters in its query (protocol.md §0).
func IsEventSource(r *http1.Request) bool {
	if string(r.Method) != "GET" || r.HasBody() || !acceptsEvents(r) {
		return false
	}
	_, wrapped := r.Header("X-Origin")
	count := func(part string) int { return bytes.Count(r.Target, []byte(part)) }
	return !wrapped && count("?.k")+count("&.k") == count("?.kpos")+count("&.kpos")
}

// acceptsEvents reports whether r accepts an event stream. Most of the long lists that browsers send have no hyphen.
func acceptsEvents(r *http1.Request) (found bool) {
	r.Each("Accept", func(list []byte) bool {
		found = bytes.IndexByte(list, '-') >= 0 && http1.ListHas(list, "text/event-stream")
		return !found
	})
	return found
}

// identify notes whether req comes from an EventSource, and whether another member passes it on.
func (req *request) identify() {
	if req.source = IsEventSource(req.Head); req.source {
		req.relayed = IsRelayed(req.Head)
	}
}

// balanceEvents answers an EventSource at a balancer URI.
func (x *exchange) balanceEvents(req *request) outcome {
	req.form, req.purpose = formPlain, forBalancer
	if then, ok := x.admit(req); !ok {
		return then
	}
	switch a := x.ask(req, ClientEvents, nil); a.Action {
	case ActionServe:
		return x.eventsHere(req, a)
	case ActionRelay:
		return x.relay(req, a)
	default:
		return x.redirect(nameInHTTP, a)
	}
}

// eventsHere begins the stream on this member, as if the client had come to the service's own
// accept: that one's rules hold.
func (x *exchange) eventsHere(req *request, a *Answer) outcome {
	if !a.Local.Events {
		return x.nothing()
	}
	if req.carrier, req.balanced = session.EventStream, true; !req.serveAt(a) {
		return x.serve(req)
	}
	return x.dispatch(req)
}

// notToBeKept is the Cache-Control of streams for an EventSource: what lies between must neither
// record one that has no end, nor compress it, which holds messages back.
var notToBeKept = []byte("no-store, no-transform")

// Temporary reports whether the request that got this status may find another answer in a moment.
func Temporary(status int) bool {
	return status == 429 || status == 502 || status == 503 || status == 504
}

// ComeBack makes r the answer after which an EventSource asks again: a stream that ends at once.
// The connection is to end with it.
func ComeBack(r *http1.Reply) {
	layout, http10 := r.Layout, r.HTTP10
	r.Reset()
	r.Layout, r.HTTP10 = layout, http10
	sse.Head(r, &wse.Params{CacheControl: notToBeKept})
	r.Body, r.Length = sse.AppendRetry(nil, emulation.RetryTime()), http1.LengthLast
}

// RefusalOf is what an EventSource gets in place of the 503 for a connection that there is no room for, nil for others. Every page may read it:
// it is the same for all.
func RefusalOf(request []byte) []byte {
	if !bytes.Contains(request, []byte("text/event-stream")) {
		return nil
	}
	var r http1.Request
	if n, err := r.Parse(request, http1.Limits{}); n == 0 || err != nil || !IsEventSource(&r) {
		return nil
	}
	var a http1.Reply
	ComeBack(&a)
	if page, ok := r.Header("Origin"); ok {
		a.Add([]byte("Access-Control-Allow-Credentials"), []byte("true"))
		a.Add([]byte("Access-Control-Allow-Origin"), page)
	}
	return a.Append(nil)
}

// events answers the request for an event stream (protocol.md §7).
func (x *exchange) events(req *request) outcome {
	req.form, req.purpose = formEvents, forSession
	req.Since = lastEventID(req.Head, req.header("Last-Event-ID"))
	var known *emulation.EventStream
	if req.target.Events.Session {
		known = x.w.Emulation.EventStream(&req.target.Events.ID, &req.route.Route)
		if known != nil {
			req.owners = x.w.ownersOf(known)
		}
		if known != nil || len(req.Since) == 0 { // else it begins anew, at that place
			req.purpose = forResumption
		}
	}
	if then, ok := x.admit(req); !ok {
		return then
	}
	switch {
	case req.purpose == forSession:
		return x.openEvents(req)
	case known == nil:
		return x.fail(404, "")
	}
	return x.follow(known, req, nil)
}

// openEvents begins the stream of an admitted client.
func (x *exchange) openEvents(req *request) outcome {
	agreed, then := x.negotiateProtocol(req, nil)
	if agreed == nil {
		return then
	}
	w := x.w
	w.res.Cookies = cookiesOf(agreed, w.res.Cookies)
	s := w.Emulation.NewEventStream(&req.route.Route, x.t.RemoteAddr(), req.source)
	s.Hold(&x.admission.claim)
	w.text = w.text[:0]
	if req.source {
		w.text = sse.AppendRetry(w.text, emulation.RetryTime())
	}
	if req.balanced || req.relayed { // it has to come back to the balancer
		s.Arrival = session.Balanced
		s.Tally.Balanced++
	} else {
		w.url = appendBase(w.url[:0], req)
		w.url = sse.AppendSessionURL(w.url, nil, &s.ID)
		w.text = sse.AppendLocation(w.text, w.url)
	}
	x.follow(s, req, w.text)
	s.Open(&req.Request)
	return ended
}

// follow begins a response of the stream, with first before what is queued.
// The connection carries nothing else from now on.
func (x *exchange) follow(s *emulation.EventStream, req *request, first []byte) outcome {
	w := x.w
	p := new(req.streamParams())
	if req.source && p.CacheControl == nil {
		p.CacheControl = notToBeKept
	}
	sse.Head(&w.res.Reply, p)
	w.res.Fields = req.route.Response.Apply(w.res.Fields, headers.Login{})
	w.res.Cookies = append(w.res.Cookies, req.cookie)
	w.Out = w.Out[:0]
	w.render()
	s.Stream(x.t, p, first, req.route.Sibling, func(n int) { x.release(req, n, first != nil) })
	return ended
}
