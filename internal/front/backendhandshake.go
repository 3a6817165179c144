package front

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// negotiateProtocol settles the subprotocol of an admitted request for a conversation, which offers that list. If the backend has a
// say, the request waits for it and is then served as if it had just come. It returns nil while the request waits, and
// for a refusal: then says which.
func (x *exchange) negotiateProtocol(req *request, offered []byte) (a *session.Answer, then outcome) {
	route, known := req.route, true
	if route.Forwards || route.Asks != nil && bytes.IndexByte(offered, ',') >= 0 {
		req.Protocols, known = route.Subprotocols.offer(offered)
	}
	if a = &x.w.agreed; !route.Forwards && len(req.Protocols) < 2 { // the backend has no choice
		a.Protocol, known = route.Subprotocols.choose(offered)
	} else if known {
		a, then = x.backendResponse(req)
	}
	switch {
	case !known && req.form != formEvents: // which has no subprotocols
		x.refused(NoSubprotocol, route, req.Head, nil)
		x.w.res.Refuse(errSubprotocol)
		return nil, answered
	case a != nil:
		req.Protocol, req.Begun = a.Protocol, a.Begun
	}
	return a, then
}

// backendResponse returns the backend's answer if that has come and begins a conversation. Otherwise it asks the backend, or
// passes its refusal on.
func (x *exchange) backendResponse(req *request) (a *session.Answer, then outcome) {
	i, route := x.handshake, req.route
	if i == nil || i.route != route {
		x.startBackendHandshake(req)
		return nil, waits
	}
	x.handshake = nil
	if a = i.answer; a.Status == 101 {
		a.Fields = route.Response.Filter(a.Fields)
		return a, answered
	}
	res := &x.w.res
	if len(a.Fields) == 0 && len(a.Body) == 0 {
		return nil, x.fail(a.Status, a.Reason)
	}
	res.Status, res.Reason, res.Body = a.Status, a.Reason, a.Body
	res.Fields = signed(route.Response.Apply(append(res.Fields, a.Fields...), headers.Login{}), res.cors)
	res.cors = nil
	return nil, answered
}

// A backendHandshake is a request for a conversation that waits for its backend's answer. Until that comes it is listed like a
// request at a site, so that reloads, drains and operators reach it.
type backendHandshake struct {
	session.Entry
	delivery
	x      *exchange
	expiry accessDeadline
	answer *session.Answer // nil until it has come
	leave  func()          // tells the service that the client does not get the conversation
}

// startBackendHandshake passes the request on. The backend has all the time that the service gives it.
func (x *exchange) startBackendHandshake(req *request) {
	x.cancelBackendHandshake()
	w, route := x.w, req.route
	i := &backendHandshake{delivery: *req.delivery, x: x}
	i.own()
	x.handshake, x.state, x.admission.waitedAt = i, stateAwaitingBackend, route
	x.t.SetTimeout(0)
	w.Add(i, &route.Route, session.Requests)
	w.Identify(i, &req.Request)
	i.expiry = accessDeadline{at: req.Expires, code: wsproto.CodePolicyViolation}
	if end := time.Now().Add(route.SessionTimeout); route.SessionTimeout > 0 && (req.Expires.IsZero() || end.Before(req.Expires)) {
		i.expiry.at = end
	}
	i.expiry.arm(i, &i.Entry, 0)
	i.leave = route.Asks.Ask(w.Worker, &req.Request, func(a *session.Answer) {
		if x.handshake == i {
			i.unlist()
			i.answer = a
			x.resume()
		}
	})
}

// cancelBackendHandshake ends what the backend has begun for a client that does not get it.
func (x *exchange) cancelBackendHandshake() {
	if i := x.handshake; i != nil {
		x.handshake = nil
		i.unlist()
		i.leave()
	}
}

func (i *backendHandshake) unlist() {
	i.expiry.disarm()
	i.Worker().Uncount(i)
}

// Close implements [session.Conversation].
func (i *backendHandshake) Close(code wsproto.Code, _ string) {
	if x := i.x; x.handshake == i && i.answer == nil {
		x.cancelBackendHandshake()
		x.dismiss(i.delivery, code)
	}
}

// RemoteAddr implements [session.Conversation].
func (i *backendHandshake) RemoteAddr() netip.AddrPort {
	if i.x.handshake != i {
		return netip.AddrPort{}
	}
	return i.x.t.RemoteAddr()
}

// Tunnels is for [session.IsRequest].
func (i *backendHandshake) Tunnels() bool { return false }

// Served is for [session.Served].
func (i *backendHandshake) Served() any { return i }

// IsWaiting implements [session.Waiter]: the request stays with the service that has asked.
func (i *backendHandshake) IsWaiting() bool { return true }

// Keep implements [session.Keeper]: the new process serves the request from its beginning.
func (i *backendHandshake) Keep(p session.Passage) (any, bool) { return keepUnanswered(i.x, p) }

// cookiesOf adds the cookies that a back end gives to those of an answer which is no 101.
func cookiesOf(a *session.Answer, to [][]byte) [][]byte {
	for _, f := range a.Fields {
		if http1.EqualFold(f.Name, "Set-Cookie") {
			to = append(to, f.Value)
		}
	}
	return to
}
