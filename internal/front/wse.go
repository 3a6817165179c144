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

// emulation answers a request below <accept>/;e/.
func (x *exchange) emulation(req *request) outcome {
	if req.form, req.purpose = formEmulated, forMessages; req.target.Emulated.Kind == wse.Create {
		req.setSessionPurpose()
	}
	x.w.joinEmulated(req)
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

// emulationBalanced answers it at a balancer: only creates and the cookie
// pre-flight are sent on, because a session lives on one member.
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
	return x.redirect(nameInHTTP, x.ask(req, ClientEmulated, w.url))
}

// checkCreate reads what a create request asks for (protocol.md §6.3).
func (req *request) checkCreate() (refusal *http1.StatusError) {
	var err error
	req.wish, err = wse.CheckCreate(&wse.CreateRequest{
		Method: req.Method, Version: req.header("X-WebSocket-Version"), AcceptCommands: req.header("X-Accept-Commands"),
		SequenceNo: req.header("X-Sequence-No"), Params: &req.target.Params, Strict: req.route.Strict,
	})
	if err != nil {
		refusal = &http1.StatusError{Status: 500}
		errors.As(err, &refusal)
	}
	return refusal
}

// create starts the session of an admitted client.
func (x *exchange) create(req *request) outcome {
	route, offered := req.route, req.header("X-WebSocket-Protocol")
	agreed, then := x.negotiateProtocol(req, offered)
	if agreed == nil {
		return then
	}
	var granted wsx.Extensions
	granted.Grant(wsx.Extensions{Idle: route.Options.Inactivity}, req.header("X-WebSocket-Extensions"))

	s := x.w.Emulation.NewWebSocket(&route.Route, req.Client.RemoteAddr(), req.target.Emulated.Encoding, &req.wish)
	x.lastSession = s
	s.Hold(&x.admission.claim)
	x.created(s, req, route.Subprotocols.selected(req.Protocol, offered), granted)
	x.w.res.Fields = route.Response.Apply(x.w.res.Fields, headers.Login{})
	x.w.res.Cookies = cookiesOf(agreed, x.w.res.Cookies)
	s.Open(&req.Request, granted.Idle > 0)
	return answered
}

// created sends the answer with the session's URLs.
func (x *exchange) created(s *emulation.WebSocket, req *request, protocol string, granted wsx.Extensions) {
	w := x.w
	w.url = appendBase(w.url[:0], req)
	w.text = wse.AppendCreateBody(w.text[:0], w.url, req.target.Emulated.Encoding, &s.ID, req.Head.RawQuery)
	if idle := granted.AppendIdle(nil); len(idle) > 0 {
		wse.Created(&w.res.Reply, w.text, []byte(protocol), idle)
	} else {
		wse.Created(&w.res.Reply, w.text, []byte(protocol))
	}
}

// refuseWSE answers a request that breaks the rules of protocol.md §6.
func (x *exchange) refuseWSE(err error) outcome {
	e := &http1.StatusError{Status: 500}
	errors.As(err, &e)
	wse.Refuse(&x.w.res.Reply, e)
	return answered
}

// sessionOf returns the session of a data URL, or nil.
func (w *Worker) sessionOf(req *request) *emulation.WebSocket {
	return w.Emulation.WebSocket(&req.target.Emulated, &req.route.Route)
}

// joinEmulated gives the request for a data URL the owners of its session.
func (w *Worker) joinEmulated(req *request) {
	if s := w.sessionOf(req); s != nil {
		req.owners = w.ownersOf(s)
	}
}

func (req *request) emulatedHead() *emulation.Request {
	return &emulation.Request{Method: req.Method, IsHead: req.isHead, Sequence: req.header("X-Sequence-No"), Params: &req.target.Params}
}

// A pendingRequest is what a long poll and an upload have in common as an [emulation.Pending].
type pendingRequest struct {
	x *exchange
	delivery
}

// Conn implements [emulation.Pending].
func (r *pendingRequest) Conn() session.Transport { return r.x.t }

// Keep implements [emulation.Pending].
func (r *pendingRequest) Keep(p session.Passage) (session.KeptRequest, bool) {
	return r.x.describe(&r.delivery, p)
}

// downstream answers the request for a downstream (protocol.md §6.5).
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
	if req.target.Params.Proxy && !req.target.Params.SameScheme && req.route.Sibling != "" {
		return x.toSibling(req)
	}
	s.Supersede(req.target.Params.Heartbeat)
	if polls {
		return x.longPoll(s, req)
	}
	return x.stream(s, req)
}

// toSibling sends a client behind a buffering proxy to our TLS address. The
// request has used its number up.
func (x *exchange) toSibling(req *request) outcome {
	w := x.w
	w.url = append(w.url[:0], req.route.Sibling...)
	w.url = wse.AppendDataPath(bytes.TrimSuffix(w.url, []byte{'/'}), wse.Downstream, req.target.Emulated.Encoding, &req.target.Emulated.ID)
	w.url = wse.AppendQuery(w.url, req.Head.RawQuery)
	r := &w.res.Reply
	r.Status = 301
	r.Add([]byte("Location"), w.url)
	return answered
}

// stream begins a response that lasts. The connection carries nothing else from now on.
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

// release logs a response of n bytes so far, whose connection a session has taken over.
func (x *exchange) release(req *request, n int, beginsSession bool) {
	x.served(req.delivery, x.w.res.Status, n, beginsSession)
	x.recycle()
}

// A longPoll is a downstream request that waits for its session to have something to say.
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

// Resume implements [emulation.Pending]. The worker may be about to answer another request, whose response is kept.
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

// unpark goes on with the connection of an answered poll.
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
