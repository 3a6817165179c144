package front

import (
	"errors"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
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

	s := x.w.newEmulated(req)
	x.lastSession = s
	s.Hold(&x.admission.claim)
	x.created(s, req, route.Subprotocols.selected(req.Protocol, offered), granted)
	x.w.res.Fields = route.Response.Apply(x.w.res.Fields, headers.Login{})
	x.w.res.Cookies = cookiesOf(agreed, x.w.res.Cookies)
	s.set(modePromised, granted.Idle > 0)
	s.arm()
	s.recv = route.Open(s, &req.Request)
	return answered
}

func (w *Worker) newEmulated(req *request) *emulated {
	wish := &req.wish
	s := &emulated{
		outlet: outlet{w: w, bound: boundOf(req.route)}, recv: session.Discard{}, route: req.route, id: w.newID(), remote: req.Client.RemoteAddr(),
		upSeq: wish.Sequence, downSeq: wish.Sequence, enc: req.target.Emulated.Encoding, pingTick: w.Ticks(),
	}
	s.set(modeSequenced, wish.Sequenced)
	s.set(modePing, wish.Ping)
	w.emulated[s.id] = s
	w.Add(s, &req.route.Route, session.Emulations)
	s.tally = s.Tally
	return s
}

// boundOf is how many bytes may be queued for a client of r without a response.
func boundOf(r *Route) int32 {
	if n := r.Options.HeldLimit; n > 0 {
		return int32(min(n, 1<<30))
	}
	return 1 << 30
}

// created sends the answer with the session's URLs.
func (x *exchange) created(s *emulated, req *request, protocol string, granted wsx.Extensions) {
	w := x.w
	w.url = appendBase(w.url[:0], req)
	w.text = wse.AppendCreateBody(w.text[:0], w.url, s.enc, &s.id, req.Head.RawQuery)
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
