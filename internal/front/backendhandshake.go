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

// negotiateProtocol chooses among the subprotocols that an admitted handshake offers. The backend is dialed first if the
// route forwards handshakes, or if there are several to choose from. The request then waits, and is parsed, admitted and
// brought here again. The result is nil while it waits and after a refusal; the outcome says which.
func (x *exchange) negotiateProtocol(req *request, offered []byte) (a *session.HandshakeResponse, then outcome) {
	route, known := req.route, true
	if route.Forwards || route.Handshake != nil && bytes.IndexByte(offered, ',') >= 0 {
		req.Protocols, known = route.Subprotocols.offer(offered)
	}
	if a = &x.w.agreed; !route.Forwards && len(req.Protocols) < 2 { // the backend has no choice
		a.Protocol, known = route.Subprotocols.choose(offered)
	} else if known && x.w.dry == nil {
		a, then = x.backendResponse(req)
	}
	switch {
	case !known && req.form != formEvents: // which has no subprotocols
		x.refused(NoSubprotocol, route, req, nil)
		x.w.res.Refuse(errSubprotocol)
		return nil, answered
	case a != nil:
		req.Protocol, req.Begun = a.Protocol, a.Begun
	}
	if x.w.endsDryRun(route, &req.Request) {
		return nil, ended
	}
	return a, then
}

// backendResponse returns the backend's response if that has come and begins a conversation. Otherwise it asks the backend, or
// passes its refusal on.
func (x *exchange) backendResponse(req *request) (a *session.HandshakeResponse, then outcome) {
	h, route := x.handshake, req.route
	if h == nil || h.route != route {
		x.startBackendHandshake(req)
		return nil, waits
	}
	x.handshake = nil
	x.logBackend(h.response.Backend)
	if a = h.response; a.Status == 101 {
		a.Fields = route.Response.Filter(a.Fields)
		return a, answered
	}
	res := &x.w.res
	if req.alwaysSetsCookie {
		res.Cookies = append(res.Cookies, req.cookie)
	}
	if len(a.Fields) == 0 && len(a.Body) == 0 {
		x.fail(a.Status, a.Reason)
		res.Failure = !a.FromBackend
		return nil, answered
	}
	res.Status, res.Reason, res.Body, res.Failure = a.Status, a.Reason, a.Body, !a.FromBackend
	res.Fields = overrideFields(route.Response.Apply(append(res.Fields, a.Fields...), headers.Login{}), res.cors)
	res.cors = nil
	return nil, answered
}

// A backendHandshake is a request for a conversation that waits for its backend's response. Until that comes it is listed like a
// request at a site, so that reloads, drains and operators reach it.
type backendHandshake struct {
	session.Entry
	delivery
	x        *exchange
	expiry   accessDeadline
	response *session.HandshakeResponse // is nil until the backend has responded
	cancel   func()                     // tells the service that the client does not get the conversation
}

// startBackendHandshake passes the request on. The backend has all the time that the service gives it.
func (x *exchange) startBackendHandshake(req *request) {
	x.cancelBackendHandshake()
	w, route := x.w, req.route
	h := &backendHandshake{delivery: *req.delivery, x: x}
	h.own()
	x.handshake, x.state, x.admission.waitedAt = h, stateAwaitingBackend, route
	x.t.SetTimeout(0)
	if x.admission.asked == 0 {
		x.admission.asked = time.Since(epoch)
	}
	req.Asked = epoch.Add(x.admission.asked)
	w.Add(h, &route.Route, session.Requests)
	w.Identify(h, &req.Request)
	h.expiry = accessDeadline{at: req.accessDeadline().at, code: wsproto.CodePolicyViolation}
	h.expiry.arm(h, &h.Entry, 0)
	h.cancel = route.Handshake(w.Worker, &req.Request, func(a *session.HandshakeResponse) {
		if x.handshake == h {
			h.unlist()
			h.response = a
			x.resume()
		}
	})
}

// cancelBackendHandshake ends what the backend has begun for a client that does not get it.
func (x *exchange) cancelBackendHandshake() {
	if h := x.handshake; h != nil {
		x.handshake = nil
		h.unlist()
		h.cancel()
	}
}

func (h *backendHandshake) unlist() {
	h.expiry.disarm()
	h.Worker().Uncount(h)
}

// Close implements [session.Session].
func (h *backendHandshake) Close(code wsproto.Code, _ string) {
	if x := h.x; x.handshake == h && h.response == nil {
		x.cancelBackendHandshake()
		x.dismiss(h.delivery, code)
	}
}

// IsDrainedHandshake reports whether c waits for a backend's response, after which a drain would refuse it.
func IsDrainedHandshake(_ *session.Worker, c session.Session) bool {
	h, ok := c.(*backendHandshake)
	return ok && h.route.Draining.Load()
}

// RemoteAddr implements [session.Session].
func (h *backendHandshake) RemoteAddr() netip.AddrPort {
	if h.x.handshake != h {
		return netip.AddrPort{}
	}
	return h.x.t.RemoteAddr()
}

// Kind implements [session.Session], as the following methods do. The request stays with the service that has asked.
func (h *backendHandshake) Kind() session.Kind                           { return session.KindHandshake }
func (h *backendHandshake) Connection() session.Transport                { return h.x.t }
func (h *backendHandshake) Served() any                                  { return nil }
func (h *backendHandshake) Describe(*session.About)                      {}
func (h *backendHandshake) HasBacklog() bool                             { return session.IsBehind(h.x.t) }
func (h *backendHandshake) IsWaiting() bool                              { return true }
func (h *backendHandshake) Reassign(*session.Route, session.ClaimHolder) {}
func (h *backendHandshake) Evict()                                       { h.Close(wsproto.CodeServiceRestart, "") }
func (h *backendHandshake) Revoke(code wsproto.Code, reason string)      { h.Close(code, reason) }
func (h *backendHandshake) SendSignal([]byte) bool                       { return false }
func (h *backendHandshake) Detach(wsproto.Code) bool                     { return false }

func (h *backendHandshake) Drain(code wsproto.Code) bool {
	h.Close(code, "")
	return true
}

// Keep implements [session.Session]: the new process serves the request from its beginning.
func (h *backendHandshake) Keep(p session.Passage) (any, bool) { return keepUnanswered(h.x, p) }

// cookiesOf adds the cookies that a back end gives to those of an answer which is no 101.
func cookiesOf(a *session.HandshakeResponse, to [][]byte) [][]byte {
	for _, f := range a.Fields {
		if http1.EqualFold(f.Name, "Set-Cookie") {
			to = append(to, f.Value)
		}
	}
	return to
}
