package front

import (
	"bytes"
	"errors"
	"strings"

	"github.com/kzfast/kzfast/internal/emulation"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto/wse"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// emulation serves a request of KAAZING's WebSocket emulation (WSE), whose paths are below <accept>/;e/.
func (x *exchange) emulation(req *request) outcome {
	req.form, req.purpose = formEmulated, forMessages
	if req.target.Emulated.Kind == wse.Create {
		req.setSessionPurpose()
	}
	x.w.inheritSessionOwners(req)
	if then, ok := x.admit(req); !ok {
		return then
	}
	switch kind := req.target.Emulated.Kind; {
	case req.route.Balancer != nil:
		return x.emulationBalanced(req)
	case kind == wse.Create:
		return x.create(req)
	case kind == wse.Cookies && !req.route.Unbound.Load():
		return x.cookiePreflight(req)
	case kind == wse.Upstream:
		return x.enveloped(req)
	case kind == wse.Downstream:
		return x.downstream(req)
	}
	return x.fail(404, "")
}

// emulationBalanced serves a WebSocket emulation request at a balancer. Only create requests and the cookie preflight
// are redirected, because all others belong to a session on one member.
func (x *exchange) emulationBalanced(req *request) outcome {
	w := x.w
	switch req.target.Emulated.Kind {
	case wse.Create:
		w.url = wse.AppendCreateSuffix(w.url[:0], req.target.Emulated.Encoding)
	case wse.Cookies:
		w.url = append(w.url[:0], "/;e/cookies"...)
	default:
		return x.fail(404, "")
	}
	return x.redirect(nameInHTTP, x.queryBalancer(req, ClientEmulated, w.url))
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
func (x *exchange) create(req *request) outcome {
	route, offered := req.route, req.header("X-WebSocket-Protocol")
	agreed, then := x.negotiateProtocol(req, offered)
	if agreed == nil {
		return then
	}
	var granted wsx.Extensions
	granted.Grant(wsx.Extensions{Idle: route.Options.Inactivity}, req.header("X-WebSocket-Extensions"))

	s := x.w.Emulation.NewWebSocket(&route.Route, req.Client.RemoteAddr(), req.target.Emulated.Encoding, &req.createParams)
	x.lastSession = s
	s.Hold(&x.admission.claim)
	x.respondCreated(s, req, route.Subprotocols.selected(req.Protocol, offered), granted)
	x.w.res.Fields = route.Response.Apply(x.w.res.Fields, headers.Login{})
	x.w.res.Cookies = appendCookies(agreed, x.w.res.Cookies)
	s.Open(&req.Request, granted.Idle > 0)
	return answered
}

// respondCreated prepares the 201 response that tells the client the upstream and downstream URLs of its session.
func (x *exchange) respondCreated(s *emulation.WebSocket, req *request, protocol string, granted wsx.Extensions) {
	w := x.w
	w.url = appendBase(w.url[:0], req)
	w.text = wse.AppendCreateBody(w.text[:0], w.url, req.target.Emulated.Encoding, &s.ID, req.Head.RawQuery)
	if idle := granted.AppendIdle(nil); len(idle) > 0 {
		wse.Created(&w.res.Reply, w.text, []byte(protocol), idle)
	} else {
		wse.Created(&w.res.Reply, w.text, []byte(protocol))
	}
}

// refuseWSE prepares the error response for a request that violates the WebSocket emulation protocol (protocol.md §6).
func (x *exchange) refuseWSE(err error) outcome {
	e := &http1.StatusError{Status: 500}
	errors.As(err, &e)
	wse.Refuse(&x.w.res.Reply, e)
	return answered
}

// sessionOf returns the emulated WebSocket that an upstream or downstream request names, or nil.
func (w *Worker) sessionOf(req *request) *emulation.WebSocket {
	return w.Emulation.WebSocket(&req.target.Emulated, &req.route.Route)
}

// inheritSessionOwners makes a request of an emulated WebSocket pass the access rules of all routes that the session's
// original URL could match (see owners.go).
func (w *Worker) inheritSessionOwners(req *request) {
	if s := w.sessionOf(req); s != nil {
		req.owners = w.ownersOf(s)
	}
}

func (req *request) emulatedHead() *emulation.Request {
	return &emulation.Request{Method: req.Method, IsHead: req.isHead, Sequence: req.header("X-Sequence-No"), Params: &req.target.Params}
}

// A pendingRequest is an unanswered HTTP request of an emulated WebSocket: a long poll or an upload.
type pendingRequest struct {
	x *exchange
	delivery
}

// Conn returns the connection on which the request has arrived.
func (r *pendingRequest) Conn() session.Transport { return r.x.t }

// Keep returns the request's snapshot for a binary upgrade, and reports whether the new process can take over its
// connection.
func (r *pendingRequest) Keep(p session.Passage) (session.KeptRequest, bool) {
	return r.x.snapshotRequest(&r.delivery, p)
}

// downstream serves the request on which the client of an emulated WebSocket receives messages (protocol.md §6.5).
func (x *exchange) downstream(req *request) outcome {
	s := x.w.sessionOf(req)
	if s == nil {
		return x.refuseWSE(wse.ErrGone)
	}
	polls := req.target.Params.Proxy || strings.EqualFold(string(req.header("X-Kaazing-Proxy-Buffering")), "on")
	if err := s.CheckDownstream(req.emulatedHead(), polls); err != nil {
		return x.refuseWSE(err)
	}
	x.lastSession = s
	if req.target.Params.Proxy && !req.target.Params.SameScheme && req.route.SecureURL != "" {
		return x.redirectToTLS(req)
	}
	s.Supersede(req.target.Params.Heartbeat)
	if polls {
		return x.longPoll(s, req)
	}
	return x.stream(s, req)
}

// redirectToTLS redirects a client behind a buffering proxy to the service's TLS address, where the proxy cannot buffer
// the stream. The request's sequence number stays consumed.
func (x *exchange) redirectToTLS(req *request) outcome {
	w := x.w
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
func (x *exchange) stream(s *emulation.WebSocket, req *request) outcome {
	w, p := x.w, req.streamParams()
	if req.via != httpxe.Plain {
		p.BlockPadding = 0
	}
	s.StreamHead(&w.res.Reply, &p)
	w.Out = w.Out[:0]
	w.render()
	s.Stream(x.t, &p, req.route.Strict, func(n int) { x.release(req, n, false) })
	return ended
}

// release logs the response, of which n bytes have been sent, and recycles the exchange, because a session has taken
// over the connection.
func (x *exchange) release(req *request, n int, beginsSession bool) {
	x.served(req.delivery, x.w.res.Status, n, beginsSession)
	x.recycle()
}

// A longPoll is a downstream request that waits until its emulated WebSocket has a message for the client.
type longPoll struct {
	emulation.Poll
	pendingRequest
}

func (x *exchange) longPoll(s *emulation.WebSocket, req *request) outcome {
	p := &longPoll{pendingRequest: pendingRequest{x, *req.delivery}}
	if !p.Begin(s, p, new(req.streamParams())) {
		p.Fill(&x.w.res.Reply)
		return answered
	}
	p.own()
	x.poll = p
	return waits
}

// Resume responds to the waiting long poll. It saves and restores the worker's shared response object, which another
// request may be using.
func (p *longPoll) Resume() {
	x, w := p.x, p.x.w
	x.poll = nil
	other := w.res
	w.res = response{delivery: p.delivery}
	p.Fill(&w.res.Reply)
	goesOn := x.answer()
	w.res = other
	if goesOn {
		x.unpark()
	}
}

// unpark resumes reading after a long poll has been answered, and serves any pipelined requests.
func (x *exchange) unpark() {
	x.t.SetTimeout(x.idleTimeout())
	if x.held == nil {
		return
	}
	x.t.Resume()
	gen := x.gen
	x.w.Loop.Post(func() {
		if x.gen == gen && x.poll == nil && x.up == nil && x.held != nil {
			x.Data(nil)
		}
	})
}
