package front

import (
	"bytes"
	"errors"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto/wse"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A wseHandler serves the requests of KAAZING's WebSocket emulation (WSE) on one event loop. Their paths are below
// <accept>/;e/. A create request opens a session of package emulation. The client then receives messages in a streaming
// response or a [longPoll], and sends them in an [upload].
type wseHandler struct {
	w       *Worker
	uploads reuse.List[upload]
}

func newWSEHandler(w *Worker) wseHandler {
	return wseHandler{w: w, uploads: reuse.NewList(w.Reuse, maxIdleUploads, (*upload).reset)}
}

// A wseConn has the methods of an HTTP connection that a [wseHandler] uses.
type wseConn interface {
	streamer
	uploadConn
	queryBalancer(req *request, kind ClientKind, suffix []byte) *Decision
	newLongPoll(d delivery) *longPoll
}

// A wseState is the part of an HTTP connection's state that belongs to WebSocket emulation. At most one of up and poll
// is set.
type wseState struct {
	up   *upload   // up is set while the current request uploads messages.
	poll *longPoll // poll is set while the current request waits for messages.
	// session is the emulated WebSocket of the last request. It is nil after any other request.
	session *streaming.WebSocket
}

// isActive reports whether an upload or a long poll is in progress.
func (s *wseState) isActive() bool { return s.up != nil || s.poll != nil }

// awaitsRequest reports whether the session of the last request still expects another one from its client.
func (s *wseState) awaitsRequest() bool { return s.session != nil && s.session.AwaitsRequest() }

// timeout passes the connection's timer to a long poll or a throttled upload. It reports false if there is neither.
func (s *wseState) timeout() bool {
	switch {
	case s.poll != nil:
		s.poll.Timeout()
	case s.up != nil && s.up.IsThrottled():
		if s.up.Wake() {
			s.up.data(nil)
		}
	default:
		return false
	}
	return true
}

// abort fails the request in progress and its session, because the connection is ending.
func (s *wseState) abort() {
	if p := s.poll; p != nil {
		s.poll = nil
		p.Abort()
	}
	if s.up != nil {
		s.up.Abort(nil)
		s.up.end()
	}
}

// serve serves a WebSocket emulation request whose body has been buffered. Only plain uploads are not buffered; see
// [wseHandler.upstream].
func (h *wseHandler) serve(c wseConn, req *request) outcome {
	req.form, req.purpose = formEmulated, forMessages
	if req.target.Emulated.Kind == wse.Create {
		req.setSessionPurpose()
	}
	h.inheritSessionOwners(req)
	if then, ok := c.admit(req); !ok {
		return then
	}
	switch kind := req.target.Emulated.Kind; {
	case req.route.Balancer != nil:
		return h.balance(c, req)
	case kind == wse.Create:
		return h.create(c, req)
	case kind == wse.Cookies && !req.route.Unbound.Load():
		return h.cookiePreflight(req)
	case kind == wse.Upstream:
		return h.enveloped(c, req)
	case kind == wse.Downstream:
		return h.downstream(c, req)
	}
	return h.w.res.fail(404, "")
}

// balance serves a WebSocket emulation request at a balancer. Only create requests and the cookie preflight are
// redirected, because all others belong to a session on one member.
func (h *wseHandler) balance(c wseConn, req *request) outcome {
	w := h.w
	switch req.target.Emulated.Kind {
	case wse.Create:
		w.url = wse.AppendCreateSuffix(w.url[:0], req.target.Emulated.Encoding)
	case wse.Cookies:
		w.url = append(w.url[:0], "/;e/cookies"...)
	default:
		return w.res.fail(404, "")
	}
	return w.res.redirect(nameInHTTP, c.queryBalancer(req, ClientEmulated, w.url))
}

// checkCreate validates the request that opens an emulated WebSocket, and stores its parameters in req (protocol.md
// §6.3).
func (req *request) checkCreate() (refusal *http1.StatusError) {
	var err error
	req.createParams, err = wse.CheckCreate(&wse.CreateRequest{
		Method: req.Method, Version: req.header("X-WebSocket-Version"), AcceptCommands: req.header("X-Accept-Commands"),
		SequenceNo: req.header("X-Sequence-No"), Params: &req.target.Params, Strict: req.route.Strict,
	})
	if err != nil {
		refusal = &http1.StatusError{Status: 500}
		errors.As(err, &refusal)
	}
	return refusal
}

// create opens an emulated WebSocket for a client that has passed the access checks.
func (h *wseHandler) create(c wseConn, req *request) outcome {
	route, offered := req.route, req.header("X-WebSocket-Protocol")
	handshake, then := c.negotiateProtocol(req, offered)
	if handshake == nil {
		return then
	}
	var negotiated wsx.Extensions
	negotiated.Grant(wsx.Extensions{Idle: route.Options.Inactivity}, req.header("X-WebSocket-Extensions"))

	s := h.w.Emulation.NewWebSocket(&route.Route, req.Client.RemoteAddr(), req.target.Emulated.Encoding, &req.createParams)
	c.emulated().session = s
	s.Hold(&req.admission.claim)
	h.respondCreated(s, req, route.Subprotocols.selected(req.Protocol, offered), negotiated)
	h.w.res.Fields = route.Response.Apply(h.w.res.Fields, headers.Login{})
	h.w.res.Cookies = appendCookies(handshake, h.w.res.Cookies)
	s.Open(&req.Request, negotiated.Idle > 0)
	return answered
}

// respondCreated prepares the 201 response that tells the client the upstream and downstream URLs of its session.
func (h *wseHandler) respondCreated(s *streaming.WebSocket, req *request, protocol string, negotiated wsx.Extensions) {
	w := h.w
	w.url = appendBase(w.url[:0], req)
	w.text = wse.AppendCreateBody(w.text[:0], w.url, req.target.Emulated.Encoding, &s.ID, req.Head.RawQuery)
	if idle := negotiated.AppendIdle(nil); len(idle) > 0 {
		wse.Created(&w.res.Reply, w.text, []byte(protocol), idle)
	} else {
		wse.Created(&w.res.Reply, w.text, []byte(protocol))
	}
}

// refuseWSE prepares the error response for a request that violates the WebSocket emulation protocol (protocol.md §6).
func (r *response) refuseWSE(err error) outcome {
	e := &http1.StatusError{Status: 500}
	errors.As(err, &e)
	wse.Refuse(&r.Reply, e)
	return answered
}

// sessionOf returns the emulated WebSocket that an upstream or downstream request names, or nil.
func (h *wseHandler) sessionOf(req *request) *streaming.WebSocket {
	return h.w.Emulation.WebSocket(&req.target.Emulated, &req.route.Route)
}

// inheritSessionOwners makes a request of an emulated WebSocket pass the access rules of all routes that the session's
// original URL could match (see owners.go).
func (h *wseHandler) inheritSessionOwners(req *request) {
	if s := h.sessionOf(req); s != nil {
		req.owners = h.w.ownersOf(s)
	}
}

func (req *request) emulatedHead() *streaming.Request {
	return &streaming.Request{Method: req.Method, IsHead: req.isHead, Sequence: req.header("X-Sequence-No"), Params: &req.target.Params}
}

// downstream serves the request on which the client of an emulated WebSocket receives messages (protocol.md §6.5).
func (h *wseHandler) downstream(c wseConn, req *request) outcome {
	s := h.sessionOf(req)
	if s == nil {
		return h.w.res.refuseWSE(wse.ErrGone)
	}
	polls := req.target.Params.Proxy || strings.EqualFold(string(req.header("X-Kaazing-Proxy-Buffering")), "on")
	if err := s.CheckDownstream(req.emulatedHead(), polls); err != nil {
		return h.w.res.refuseWSE(err)
	}
	c.emulated().session = s
	if req.target.Params.Proxy && !req.target.Params.SameScheme && req.route.SecureURL != "" {
		return h.redirectToTLS(req)
	}
	s.Supersede(req.target.Params.Heartbeat)
	if polls {
		return h.longPoll(c, s, req)
	}
	return h.stream(c, s, req)
}

// redirectToTLS redirects a client behind a buffering proxy to the service's TLS address, where the proxy cannot buffer
// the stream. The redirected request still uses up its sequence number in the session.
func (h *wseHandler) redirectToTLS(req *request) outcome {
	w := h.w
	w.url = append(w.url[:0], req.route.SecureURL...)
	w.url = wse.AppendDataPath(bytes.TrimSuffix(w.url, []byte{'/'}), wse.Downstream, req.target.Emulated.Encoding, &req.target.Emulated.ID)
	w.url = wse.AppendQuery(w.url, req.Head.RawQuery)
	r := &w.res.Reply
	r.Status = 301
	r.Add([]byte("Location"), w.url)
	return answered
}

// stream starts the long-lived HTTP response that carries messages to the client of the emulated WebSocket s, and hands
// the connection over to s.
func (h *wseHandler) stream(c streamer, s *streaming.WebSocket, req *request) outcome {
	w, p := h.w, req.streamParams()
	if req.via != httpxe.Plain {
		p.BlockPadding = 0
	}
	s.StreamHead(&w.res.Reply, &p)
	w.Out = w.Out[:0]
	w.render()
	s.Stream(req.Client, &p, req.route.Strict, func(n int) { c.release(req, n, false) })
	return ended
}

// longPoll responds to a downstream request with the queued messages of s, or makes the request wait for the next
// message.
func (h *wseHandler) longPoll(c wseConn, s *streaming.WebSocket, req *request) outcome {
	p := c.newLongPoll(*req.delivery)
	if !p.Begin(s, p, new(req.streamParams())) {
		p.Fill(&h.w.res.Reply)
		return answered
	}
	p.own()
	c.emulated().poll = p
	return waits
}

// A longPoll is a downstream request that waits until its emulated WebSocket has a message for the client. The session
// sees it as an [streaming.Pending].
type longPoll struct {
	streaming.Poll
	delivery
	// x is the client's connection. It has a concrete type, because an interface would increase the memory of each idle
	// client.
	x *exchange
}

func (x *exchange) newLongPoll(d delivery) *longPoll { return &longPoll{delivery: d, x: x} }

// Conn returns the connection on which the request has arrived.
func (p *longPoll) Conn() session.Transport { return p.x.t }

// Snapshot returns the request's snapshot for a binary upgrade, and reports whether the new process can take over its
// connection.
func (p *longPoll) Snapshot(to session.Passage) (session.RequestSnapshot, bool) {
	return p.x.snapshotRequest(&p.delivery, to)
}

// Resume responds to the waiting long poll. It saves and restores the worker's shared response object, which another
// request may be using.
func (p *longPoll) Resume() {
	x, w := p.x, p.x.w
	x.wse.poll = nil
	other := w.res
	w.res = response{delivery: p.delivery}
	p.Fill(&w.res.Reply)
	staysOpen := x.answer()
	w.res = other
	if staysOpen {
		x.resumePipelined()
	}
}
