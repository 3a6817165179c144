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

// negotiateProtocol chooses among the subprotocols that a WebSocket client has offered, and returns the response for
// its handshake. The backend is asked first if the route forwards handshakes, sets a sticky cookie or has several
// candidates, and the request is served again once the backend has responded. The response is nil during that wait and
// after a refusal; the outcome says which.
func (x *exchange) negotiateProtocol(req *request, offered []byte) (a *session.HandshakeResponse, then outcome) {
	route, known := req.route, true
	backendMayChoose := route.Handshake != nil && !route.Forwards && bytes.IndexByte(offered, ',') >= 0
	awaitsBackend := route.Forwards || route.Sticky.SetsCookie
	if awaitsBackend || backendMayChoose {
		req.Protocols, known = route.Subprotocols.Offer(offered)
	}
	a = &x.w.localHandshake
	if !awaitsBackend && len(req.Protocols) < 2 { // There is nothing for the backend to choose.
		a.Protocol, known = route.Subprotocols.Choose(offered)
	} else if known && x.w.dry == nil {
		a, then = x.backendResponse(req)
	}
	switch {
	case !known && req.form != formEvents: // Event streams have no subprotocols.
		x.refused(NoSubprotocol, route, req, nil)
		x.w.res.Refuse(ErrSubprotocol)
		return nil, answered
	case a != nil:
		req.Protocol, req.Begun = a.Protocol, a.Begun
	}
	if x.w.endsDryRun(route, &req.Request) {
		return nil, ended
	}
	return a, then
}

// backendResponse returns the backend's 101 response if it has arrived. Otherwise it returns nil, and either starts
// the handshake with the backend or passes the backend's error response on to the client.
func (x *exchange) backendResponse(req *request) (a *session.HandshakeResponse, then outcome) {
	h, route := x.handshake, req.route
	if h == nil || h.route != route {
		x.startBackendHandshake(req)
		return nil, waits
	}
	x.handshake = nil
	x.logBackend(h.response.Backend)
	a = h.response
	if a.Status == 101 {
		a.Fields = route.Response.Filter(a.Fields)
		return a, answered
	}
	res := &x.w.res
	if req.alwaysSetsCookie {
		res.Cookies = append(res.Cookies, req.cookie)
	}
	if len(a.Fields) == 0 && len(a.Body) == 0 {
		res.fail(a.Status, a.Reason)
		res.Failure = !a.FromBackend
		return nil, answered
	}
	res.Status, res.Reason, res.Body, res.Failure = a.Status, a.Reason, a.Body, !a.FromBackend
	res.Fields = overrideFields(route.Response.Apply(append(res.Fields, a.Fields...), headers.Login{}), res.cors)
	res.cors = nil
	return nil, answered
}

// A backendHandshake is a client's handshake that is waiting for the backend's response. Meanwhile it is in the
// worker's list of sessions, so that reloads, drains and operators can close it.
type backendHandshake struct {
	session.Entry
	delivery
	x        *exchange
	expiry   accessDeadline
	response *session.HandshakeResponse // response is nil until the backend has responded.
	cancel   func()                     // cancel tells the service to abandon the backend connection.
}

// startBackendHandshake forwards the handshake to the backend. It stops the client's timer, because the service's own
// timeout bounds the wait.
func (x *exchange) startBackendHandshake(req *request) {
	x.cancelBackendHandshake()
	w, route := x.w, req.route
	h := &backendHandshake{delivery: *req.delivery, x: x}
	h.own()
	x.handshake, x.state = h, stateAwaitingBackend
	x.t.SetTimeout(0)
	if x.admission.backendAskedAt == 0 {
		x.admission.backendAskedAt = time.Since(epoch)
	}
	req.WaitingSince = epoch.Add(x.admission.backendAskedAt)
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

// cancelBackendHandshake abandons the pending backend handshake, if there is one, because its client has left or been
// refused.
func (x *exchange) cancelBackendHandshake() {
	if h := x.handshake; h != nil {
		x.handshake = nil
		h.unlist()
		h.cancel()
	}
}

// hasReachedBackend reports whether a backend has accepted or refused the handshake. h may be nil.
func (h *backendHandshake) hasReachedBackend() bool {
	return h != nil && h.response != nil && (h.response.Status == 101 || h.response.FromBackend)
}

func (h *backendHandshake) unlist() {
	h.expiry.disarm()
	h.Worker().Uncount(h)
}

// Close cancels a handshake that still waits for its backend. The client gets 403 if code is 1008, and otherwise 503.
func (h *backendHandshake) Close(code wsproto.Code, _ string) {
	if x := h.x; x.handshake == h && h.response == nil {
		x.cancelBackendHandshake()
		x.dismiss(h.delivery, code)
	}
}

// IsHandshakeOnDrainingRoute reports whether c is a WebSocket handshake that waits for its backend while its route is
// shutting down gracefully. The client would be refused even if the backend accepted it.
func IsHandshakeOnDrainingRoute(_ *session.Worker, c session.Session) bool {
	h, ok := c.(*backendHandshake)
	return ok && h.route.Draining.Load()
}

// RemoteAddr returns the client's address, or the zero value once the handshake is no longer pending.
func (h *backendHandshake) RemoteAddr() netip.AddrPort {
	if h.x.handshake != h {
		return netip.AddrPort{}
	}
	return h.x.t.RemoteAddr()
}

// Kind returns [session.KindHandshake].
func (h *backendHandshake) Kind() session.Kind { return session.KindHandshake }

// Connection returns the client's connection.
func (h *backendHandshake) Connection() session.Transport { return h.x.t }

// Served returns nil, because the service has no session state before the handshake completes.
func (h *backendHandshake) Served() any { return nil }

// Describe does nothing, because a pending handshake adds no details to the list of sessions.
func (h *backendHandshake) Describe(*session.About) {}

// HasBacklog reports whether output is queued because the client reads too slowly.
func (h *backendHandshake) HasBacklog() bool { return session.IsBehind(h.x.t) }

// IsWaiting always reports true, because the backend has yet to respond.
func (h *backendHandshake) IsWaiting() bool { return true }

// Reassign does nothing, because a pending handshake stays with its old service after a reload.
func (h *backendHandshake) Reassign(*session.Route, session.ClaimHolder) {}

// Evict rejects the handshake with 503 when it cannot survive a binary upgrade.
func (h *backendHandshake) Evict() { h.Close(wsproto.CodeServiceRestart, "") }

// Revoke rejects the handshake of a client that is no longer authorized.
func (h *backendHandshake) Revoke(code wsproto.Code, reason string) { h.Close(code, reason) }

// SendSignal always reports false, because no control message can be sent before the WebSocket is open.
func (h *backendHandshake) SendSignal([]byte) bool { return false }

// Detach always reports false, because the client has no session yet that it could resume elsewhere.
func (h *backendHandshake) Detach(wsproto.Code) bool { return false }

// Drain rejects the handshake during a graceful shutdown, and always reports true.
func (h *backendHandshake) Drain(code wsproto.Code) bool {
	h.Close(code, "")
	return true
}

// Snapshot passes the client's connection to the new process in a binary upgrade, and reports whether it could. The
// snapshot is nil, because that process serves the request again from the start.
func (h *backendHandshake) Snapshot(p session.Passage) (any, bool) { return saveReplayable(h.x, p) }

// appendCookies appends the Set-Cookie values of the backend's response a to the given slice. Event streams and
// emulated WebSockets need it, because their clients do not get the backend's 101.
func appendCookies(a *session.HandshakeResponse, to [][]byte) [][]byte {
	for _, f := range a.Fields {
		if http1.EqualFold(f.Name, "Set-Cookie") {
			to = append(to, f.Value)
		}
	}
	if a.Cookie != nil {
		to = append(to, a.Cookie)
	}
	return to
}
