package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/front/resolve"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// EventSource is the browser API for reading server-sent events (HTML standard, §9.2). It differs from KAAZING's client
// in two ways:
//
//   - It never reconnects after an error status. So a temporary refusal is sent as an empty stream, which makes it
//     retry.
//   - Some browsers reconnect to the target of a redirect instead of the balancer. So it is never redirected.

// HasLastEventID reports whether r carries a last event ID, with which a reconnecting client asks to continue a feed
// where it left off.
func HasLastEventID(r *http1.Request) bool {
	id, _ := r.Header("Last-Event-ID")
	return len(lastEventID(r, id)) > 0
}

// lastEventID returns the event ID from which a client resumes an event stream. header is the value of its
// Last-Event-ID header. Polyfills and pages that open a new EventSource cannot set headers, and use the query instead.
// The header takes precedence, because a browser reconnects with its original URL.
func lastEventID(r *http1.Request, header []byte) []byte {
	if len(header) > 0 {
		return header
	}
	if id := sse.LastEventID(r); id != nil {
		return id
	}
	return session.Position(r)
}

// readerHeaders are the request headers that fetch-based libraries send when they read an event stream.
var readerHeaders = [...]string{"last-event-id", "cache-control", "kz-position", "kz-session"}

// allowReaderHeaders adds an Access-Control-Allow-Headers line to a preflight response for each of readerHeaders that
// the preflight asks for, if the route may serve event streams.
func (req *request) allowReaderHeaders() {
	mayServeEvents := req.target.Endpoint == resolve.EndpointEvents || req.target.Endpoint == resolve.EndpointBalancer || req.route.Resumption != nil
	if !mayServeEvents || len(req.cors) == 0 {
		return
	}
	for _, name := range readerHeaders {
		if req.Head.HasToken("Access-Control-Request-Headers", name) {
			req.cors = append(req.cors, http1.Field{Name: []byte("Access-Control-Allow-Headers"), Value: []byte(name)})
		}
	}
}

// IsEventSource reports whether r comes from a browser's EventSource, or from a library that behaves like one.
// KAAZING's client does not count: it either omits text/event-stream from Accept, or has reserved query parameters
// (protocol.md §0).
func IsEventSource(r *http1.Request) bool {
	if string(r.Method) != "GET" || r.HasBody() || !acceptsEvents(r) {
		return false
	}
	_, wrapped := r.Header("X-Origin")
	count := func(part string) int { return bytes.Count(r.Target, []byte(part)) }
	return !wrapped && count("?.k")+count("&.k") == count("?.kpos")+count("&.kpos")
}

// acceptsEvents reports whether the Accept header lists text/event-stream. Looking for a hyphen first avoids parsing
// most of the long lists that browsers send.
func acceptsEvents(r *http1.Request) (found bool) {
	r.Each("Accept", func(list []byte) bool {
		found = bytes.IndexByte(list, '-') >= 0 && http1.ListHas(list, "text/event-stream")
		return !found
	})
	return found
}

// detectEventSource records whether req comes from a browser's EventSource, and whether another cluster member has
// proxied it.
func (req *request) detectEventSource() {
	req.source = IsEventSource(req.Head)
	if req.source {
		req.relayed = IsRelayed(req.Head)
	}
}

// balanceEvents serves a request for server-sent events at a load balancer's URI, by choosing a cluster member for it.
func (x *exchange) balanceEvents(req *request) outcome {
	req.form, req.purpose = formPlain, forBalancer
	if then, ok := x.admit(req); !ok {
		return then
	}
	switch a := x.queryBalancer(req, ClientEvents, nil); a.Action {
	case ActionServe:
		return x.admission.saveDecision(a, x.serveEventsLocally(req, a))
	case ActionRelay:
		return x.relay(req, a)
	default:
		return x.w.res.redirect(nameInHTTP, a)
	}
}

// serveEventsLocally starts the event stream on this member, as if the client had connected to the service's own accept
// URI. That route's admission rules apply too.
func (x *exchange) serveEventsLocally(req *request, a *Decision) outcome {
	if !a.Local.Events {
		return x.w.res.nothing(req)
	}
	req.carrier, req.balanced = session.EventStream, true
	if !req.serveAt(a) {
		return x.serve(req)
	}
	return x.dispatch(req)
}

// IsTemporaryStatus reports whether an HTTP status means a transient failure, so that a retry may succeed.
func IsTemporaryStatus(status int) bool {
	return status == 429 || status == 502 || status == 503 || status == 504
}

// SetReconnectResponse replaces r with an empty event stream, which makes an EventSource reconnect; an error status
// would make it give up. The caller must close the connection after sending r.
func SetReconnectResponse(r *http1.Reply) {
	layout, http10 := r.Layout, r.HTTP10
	r.Reset()
	r.Layout, r.HTTP10 = layout, http10
	o := streaming.NewOptions(nil, true)
	o.Head(r)
	r.Body, r.Length = sse.AppendRetry(nil, streaming.RetryTime()), http1.LengthLast
}

// EventSourceRefusal returns the response for an EventSource that is refused at the connection limit: an empty stream
// that makes it reconnect. It returns nil if the request is from another kind of client, which gets a 503. The response
// allows any origin, because it reveals nothing.
func EventSourceRefusal(request []byte) []byte {
	if !bytes.Contains(request, []byte("text/event-stream")) {
		return nil
	}
	var r http1.Request
	if n, err := r.Parse(request, http1.Limits{}); n == 0 || err != nil || !IsEventSource(&r) {
		return nil
	}
	var a http1.Reply
	SetReconnectResponse(&a)
	if page, ok := r.Header("Origin"); ok {
		a.Add([]byte("Access-Control-Allow-Credentials"), []byte("true"))
		a.Add([]byte("Access-Control-Allow-Origin"), page)
	}
	return a.Append(nil)
}

// An eventRequest serves one request for a stream of server-sent events (protocol.md §7). It is discarded when its
// serve method returns.
type eventRequest struct {
	w      *Worker
	conn   *exchange
	req    *request
	stream *streaming.EventStream // stream is the client's event stream, once it has been found or opened.
}

// serve admits the client, and then opens a new stream or reconnects it to the one in its URL.
func (e *eventRequest) serve() outcome {
	w, req := e.w, e.req
	req.form, req.purpose = formEvents, forSession
	if req.relayed { // Send keepalives, or the relaying member would take a slow backend for a frozen member.
		e.conn.notePending(req.Head)
	}
	req.Since = lastEventID(req.Head, req.header("Last-Event-ID"))
	if req.target.Events.Session {
		e.stream = w.Streams.EventStream(&req.target.Events.ID, &req.route.Route)
		if e.stream != nil {
			req.owners = w.ownersOf(e.stream)
		}
		if e.stream != nil || len(req.Since) == 0 { // If the stream is gone but the client has a last event ID, it gets a new session instead.
			req.purpose = forEventReconnect
		}
	}
	if then, ok := e.conn.admit(req); !ok {
		return then
	}
	switch {
	case req.purpose == forSession:
		return e.open()
	case e.stream == nil:
		return w.res.fail(404, "")
	}
	e.attach(nil)
	return ended
}

// open starts a stream of server-sent events for a client that has passed the access checks.
func (e *eventRequest) open() outcome {
	w, req := e.w, e.req
	handshake, then := e.conn.negotiateProtocol(req, nil)
	if handshake == nil {
		return then
	}
	w.res.Cookies = appendCookies(handshake, w.res.Cookies)
	s := w.Streams.NewEventStream(&req.route.Route, req.Client.RemoteAddr(), req.source)
	e.stream = s
	s.Hold(&req.admission.claim)
	w.text = w.text[:0]
	if req.source {
		w.text = sse.AppendRetry(w.text, streaming.RetryTime())
	}
	if req.balanced || req.relayed { // The client gets no session URL, because it has to reconnect through the balancer.
		s.Arrival = session.Balanced
		s.Tally.Balanced++
	} else {
		w.url = appendBase(w.url[:0], req)
		w.url = sse.AppendSessionURL(w.url, nil, &s.ID)
		w.text = sse.AppendLocation(w.text, w.url)
	}
	e.attach(w.text)
	s.Open(&req.Request)
	return ended
}

// attach sends the response head and hands the connection over to the event stream. The bytes in first are sent ahead
// of any queued events.
func (e *eventRequest) attach(first []byte) {
	w, c, req := e.w, e.conn, e.req
	query, inPath := req.target.Tokens()
	o := streaming.NewOptions(req.header("User-Agent"), req.source, query, inPath)
	o.Head(&w.res.Reply)
	w.res.Fields = req.route.Response.Apply(w.res.Fields, headers.Login{})
	w.res.Cookies = append(w.res.Cookies, req.cookie)
	w.Out = w.Out[:0]
	w.render()
	e.stream.Stream(req.Client, &o, first, req.route.SecureURL, func(n int) { c.release(req, n, first != nil) })
}
