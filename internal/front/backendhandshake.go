package front

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
	"github.com/kzfast/kzfast/wsproto"
)

// negotiateProtocol chooses among the subprotocols that a WebSocket client has offered, and returns the response for
// its handshake. The backend is asked first if the route forwards handshakes, sets a sticky cookie or has several
// candidates. The response is nil during that wait and after a refusal; the outcome says which.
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
	if a = h.takeResponse(); a.Status == 101 {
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
// worker's list of sessions, so that reloads, revocations, drains and operators reach it as they reach any session.
//
// The backend's 101 completes the [opening] of a WebSocket. Whatever else ends the wait leads to an ordinary HTTP
// response or to another member, and so does the 101 for an event stream or an emulated WebSocket. For those the request
// is served again, from the bytes that the exchange keeps for a binary upgrade.
type backendHandshake struct {
	session.Entry
	delivery
	x        *exchange
	expiry   accessDeadline
	response *session.HandshakeResponse       // response is nil until the backend has responded.
	respond  func(*session.HandshakeResponse) // respond is the method onResponse, which would be allocated for each use.
	cancel   func()                           // cancel tells the service to abandon the backend connection.

	opening opening
	headLen int             // headLen is the length of the request head. It is 0 unless opening is set.
	text    *buffers.Buffer // text has the bytes that opening refers to.
	fields  [2]http1.Field  // fields is the memory of opening.Fields.
	mark    reuse.Mark
}

// reset clears h for the worker's free list. It preserves Entry and x, so that a timer which still points to h can see
// that the wait has ended.
func (h *backendHandshake) reset() {
	entry, x, respond := h.Entry, h.x, h.respond
	*h = backendHandshake{}
	h.Entry, h.x, h.respond = entry, x, respond
}

// startBackendHandshake forwards the handshake to the backend. It stops the client's timer, because the service's own
// timeout bounds the wait.
func (x *exchange) startBackendHandshake(req *request) {
	x.cancelBackendHandshake()
	w, route := x.w, req.route
	h, mark := w.backendHandshakes.Get()
	h.Entry, h.delivery, h.x, h.mark = session.Entry{}, *req.delivery, x, mark
	if h.respond == nil {
		h.respond = h.onResponse
	}
	h.own()
	x.handshake, x.state = h, stateAwaitingBackend
	x.t.SetTimeout(0)
	if x.admission.backendAskedAt == 0 {
		x.admission.backendAskedAt = time.Since(epoch)
	} else {
		req.WaitingSince = epoch.Add(x.admission.backendAskedAt)
	}
	w.Add(h, &route.Route, session.Requests)
	w.Identify(h, &req.Request)
	h.expiry = accessDeadline{at: req.accessDeadline().at, code: wsproto.CodePolicyViolation}
	h.expiry.arm(h, &h.Entry, 0)
	h.cancel = route.Handshake(w.Worker, &req.Request, h.respond)
}

// keepOpening makes h.opening independent of the request, whose head has headLen bytes. It copies what the session
// will need of the request, and drops the rest.
func (h *backendHandshake) keepOpening(headLen int) {
	o := &h.opening
	h.headLen = headLen
	if h.x.w.Ended != nil {
		h.fields = session.LoggedFields(o.Fields)
	}
	o.Request = o.WithoutHead()
	o.Fields = h.fields[:]
	h.text = ownBytes(&o.Origin, &o.Since, &o.location, &o.cookie, &o.word, &h.fields[0].Value, &h.fields[1].Value)
}

// ownBytes replaces each of the slices by a copy, and returns the buffer that has the copies. A nil slice stays nil.
func ownBytes(slices ...*[]byte) *buffers.Buffer {
	size := 0
	for _, s := range slices {
		size += len(*s)
	}
	text := buffers.Get(size)
	for _, s := range slices {
		if start := len(text.B); *s != nil {
			text.B = append(text.B, *s...)
			*s = text.B[start:len(text.B):len(text.B)]
		}
	}
	return text
}

// onResponse receives the backend's response from the service.
func (h *backendHandshake) onResponse(a *session.HandshakeResponse) {
	x, w := h.x, h.x.w
	if x.handshake != h {
		return
	}
	h.unlist()
	h.response = a
	if a.Status != 101 || h.headLen == 0 || !h.isStillAdmitted() {
		x.resume()
		return
	}
	x.state = stateReady
	x.t.Resume()
	h.opening.open(x, &h.delivery, h.takeResponse(), x.in.bytes()[h.headLen:])
	buffers.Put(h.text)
	w.backendHandshakes.Put(h, h.mark)
}

// volatileRules are the access checks whose verdict can change without a reload.
const volatileRules = ruleSet(1<<ruleCertificate | 1<<ruleAvailable | 1<<ruleDrain | 1<<ruleMemory)

// isStillAdmitted reports whether the member would take the client of h now. The rules that a reload changes need no
// check here, because the reload has checked h, or will check its session.
func (h *backendHandshake) isStillAdmitted() bool {
	w := h.x.w
	req := &w.request
	*req = request{}
	req.Client, req.delivery, req.form, req.purpose = h.x.t, &h.delivery, formHandshake, forSession
	return w.apply(req, volatileRules) == admitted
}

// takeResponse ends the wait, and returns the backend's response.
func (h *backendHandshake) takeResponse() *session.HandshakeResponse {
	a := h.response
	h.x.handshake = nil
	h.x.logBackend(a.Backend)
	if a.Status == 101 {
		a.Fields = h.route.Response.Filter(a.Fields)
	}
	return a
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
