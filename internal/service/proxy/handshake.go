package proxy

import (
	"bytes"
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
)

// CanForwardHandshake reports whether every backend has a WebSocket handshake, whose response
// [Service.ForwardHandshake] can wait for.
func (s *Service) CanForwardHandshake() bool { return s.hasHandshakes }

func haveHandshakes(targets []Target) bool {
	return !slices.ContainsFunc(targets, func(t Target) bool { return t.WebSocket == nil || t.WebSocket.Emulated })
}

// ForwardHandshake is a [session.HandshakeFunc] that tries each backend until one responds. Unless the client's request
// is forwarded, the backend only chooses the subprotocol, and the client learns of a rejection by a close code. With
// the gateway's own sticky cookie, which names the backend, the client waits for backends of any kind.
func (s *Service) ForwardHandshake(w *session.Worker, r *session.Request, respond func(*session.HandshakeResponse)) (cancel func()) {
	client := r.Client.RemoteAddr()
	q := s.newHandshake(w, client, r)
	q.protocols, q.client, q.respond, q.forwards = r.Protocols, client, respond, s.o.Forwarding.Client
	q.since = clock()
	if !r.WaitingSince.IsZero() {
		q.since -= max(time.Since(r.WaitingSince), 0)
	}
	if s.o.HTTPProxy != nil {
		q.rewrite = s.o.HTTPProxy.ResponseRewriter(w, r)
	}
	p := &pair{s: s, w: w, deflate: r.Deflate, handshake: q}
	if !s.hasHandshakes {
		p.protocol, q.protocols = q.firstProtocol(), nil
	}
	if s.o.Upstream.Cookie != nil {
		q.cookie = s.upstreams.CookieRequestOf(r)
	} else if !q.forwards {
		w.Loop.After(subprotocolTimeout, p.acceptFirstProtocol)
	}
	p.init(q.client, r)
	if s.o.Preamble == nil {
		p.dial()
		return p.cancelHandshake
	}
	if head := s.o.Preamble(q.client, r); head != nil {
		p.preamble = &head
		p.dial()
	} else {
		p.respondLater(&session.HandshakeResponse{Status: http.StatusForbidden})
	}
	return p.cancelHandshake
}

// subprotocolTimeout is how long a client's handshake waits for a backend that only has to choose the subprotocol.
const subprotocolTimeout = time.Second

// acceptFirstProtocol completes the client's handshake with the first subprotocol that the client offered, instead of
// waiting for a backend to choose.
func (p *pair) acceptFirstProtocol() {
	if !p.awaitsResponse() {
		return
	}
	request, offer := p.handshake.request, p.handshake.offer
	p.handshake.response = p.handshake.ownResponse(p)
	hasBegun := p.respond()
	if hasBegun && (request != nil || offer != "") {
		p.handshake = takeHandshake(p.w) // Keep the request, in case another backend has to be dialed.
		p.handshake.request, p.handshake.offer = request, offer
	}
}

// firstProtocol returns the subprotocol that the client prefers, or "".
func (h *handshake) firstProtocol() string {
	if len(h.protocols) == 0 {
		return ""
	}
	return h.protocols[0]
}

// ownResponse returns a 101 response that the gateway generates without a backend.
func (h *handshake) ownResponse(p *pair) *session.HandshakeResponse {
	protocol := cmp.Or(p.protocol, h.firstProtocol())
	return &session.HandshakeResponse{Status: http.StatusSwitchingProtocols, Protocol: protocol, Begun: p}
}

// accept completes the response for the client of p, whose backend has connected.
func (h *handshake) accept(p *pair) {
	if h.response == nil { // The backend has no WebSocket handshake.
		h.response = h.ownResponse(p)
	}
	h.response.Cookie = p.lease.IssueCookie(h.cookie)
}

// cancelHandshake abandons the handshake of a client that has left or has been rejected.
func (p *pair) cancelHandshake() {
	if p.client == nil && p.awaitsResponse() {
		p.recordDeparture()
	}
	p.handshake = nil
	switch {
	case p.client != nil:
	case p.backend != nil:
		if p.state == stateDialing && p.lease.Backend().HTTP {
			p.lease.Endpoint().Abandoned(clock() - p.began)
		}
		p.abandonDial()
	default:
		p.release()
	}
}

// awaitsResponse reports whether a client waits for the backend's response.
func (p *pair) awaitsResponse() bool { return p.handshake != nil && p.handshake.respond != nil }

// HandshakeAccepted handles the backend's 101 response r, which selects the subprotocol protocol. It prepares the
// response for a waiting client, or asks for a redial if the client was already told another subprotocol.
func (p *pair) HandshakeAccepted(r *http1.Response, protocol string) {
	if p.handover != nil {
		p.handover.onAccepted(r)
	}
	if s := p.end.byteStream(); s != nil {
		s.onAccepted(r)
	}
	if !p.awaitsResponse() {
		if protocol != "" && protocol != p.protocol {
			p.state = stateRedialing
		}
		return
	}
	a := &p.handshake.memory.response
	*a = session.HandshakeResponse{Status: http.StatusSwitchingProtocols, Protocol: protocol, Begun: p}
	if p.handshake.forwards {
		a.Fields = p.responseFields(r)
	}
	if protocol == "" && (!p.handshake.forwards || p.s.o.Forwarding.NoOrigin) {
		a.Protocol = p.handshake.firstProtocol() // Browsers fail the connection if none of their subprotocols is chosen.
	}
	p.handshake.response = a
}

// maxRejectionBody limits the body of a rejection that is forwarded to the client, in bytes.
const maxRejectionBody = 64 << 10

// HandshakeRejected prepares to forward r, a backend's response other than 101, to the client. body is what has arrived
// so far, and ended says that no more will. It reports whether it waits for more of the body.
func (p *pair) HandshakeRejected(r *http1.Response, body []byte, ended bool) (waits bool) {
	if p.handover != nil {
		p.handover.onRejected(r)
	}
	triesNextBackend := p.handover != nil && isShutdownStatus(r.Status)
	if !p.awaitsResponse() || !p.handshake.forwards || triesNextBackend {
		return false
	}
	decoded, complete := decodeBody(r, body)
	if !complete && !ended && len(decoded) <= maxRejectionBody {
		return true
	}
	a := &session.HandshakeResponse{Status: r.Status, Reason: string(r.Reason), Fields: p.responseFields(r), FromBackend: true}
	if len(decoded) <= maxRejectionBody {
		a.Body = decoded
	}
	p.handshake.response = a
	return false
}

// decodeBody decodes p, the part of the body of r that has arrived.
func decodeBody(r *http1.Response, p []byte) (body []byte, complete bool) {
	decoder := r.Body()
	for len(p) > 0 && !decoder.Done() {
		data, n, err := decoder.Next(p)
		if err != nil {
			return body, true
		}
		body, p = append(body, data...), p[n:]
	}
	return body, decoder.Done()
}

// responseFields copies the header fields of the backend's response that are forwarded to the client. The gateway sets
// Date and Server itself.
func (p *pair) responseFields(r *http1.Response) (fields []http1.Field) {
	listed := http1.ConnectionOptions(r.Headers())
	received, sticky := r.Headers(), p.s.o.Upstream.Sticky
	rewrite := p.handshake.rewrite
	if rewrite != nil {
		received, sticky = rewrite(&p.lease, r), upstream.Sticky{} // The HTTP proxy's rewriter has already handled the sticky cookie.
	}
	for _, f := range received {
		switch {
		case http1.HasPrefix(f.Name, "Sec-WebSocket-") && !http1.EqualFold(f.Name, "Sec-WebSocket-Version"), http1.EqualFold(f.Name, resumeHeader):
		case headers.HandshakeResponseHop.Ends(f.Name, listed), http1.IsOneOf(f.Name, "Date", "Server"):
		case p.s.upstreams.DropsHeader(f):
		default:
			if sticky.IsSetIn101 {
				fields = appendAffinityCookie(fields, f, &p.lease)
			}
			value := sticky.ForClient(f, p.lease.Endpoint().Addr)
			fields = append(fields, http1.Field{Name: bytes.Clone(f.Name), Value: bytes.Clone(value)})
		}
	}
	return fields
}

// appendAffinityCookie pins the client to its backend if the response header f starts a session there.
func appendAffinityCookie(fields []http1.Field, f http1.Field, lease *upstream.Lease) []http1.Field {
	if !http1.EqualFold(f.Name, "Set-Cookie") {
		return fields
	}
	cookie := lease.AffinityCookieFor(f.Value)
	if cookie == nil {
		return fields
	}
	return append(fields, http1.Field{Name: []byte("Set-Cookie"), Value: cookie})
}

// respond sends the prepared handshake response to the client, and reports whether the session has started.
func (p *pair) respond() (begins bool) {
	respond := p.handshake.respond
	p.handshake.respond = nil
	terms, deflates := websocket.DeflateTerms(p.backend)
	p.handshake.response.Backend, p.handshake.response.Deflate = p.handshake.backend, deflates
	if deflates && p.handshake.passesOffer {
		p.handshake.response.Terms = new(terms)
	}
	respond(p.handshake.response)
	begins = p.handshake == nil
	p.handshake = nil
	return begins
}

// respondLater sends a response of the gateway's own, once ForwardHandshake has returned.
func (p *pair) respondLater(a *session.HandshakeResponse) {
	p.handshake.response = a
	p.w.Loop.Post(func() {
		if p.awaitsResponse() {
			p.respond()
		}
	})
}

// onRejected forwards a response other than 101, or tries another backend. The backend counts as healthy.
func (p *pair) onRejected() {
	p.state = stateIdle
	p.logAttempt(nil)
	status := p.handshake.response.Status
	p.countResponse(status)
	p.lease.Connected(clock() - p.began)
	if !p.lease.Backend().HTTP {
		p.lease.Endpoint().HandshakeRejected(status)
	}
	if p.mayResend() && p.lease.RetryElsewhere(status) {
		p.handshake.response = nil
		p.dial()
		return
	}
	p.s.o.Outcomes.Respond(originOf(p), status)
	p.lease.Release()
	p.respond()
}

// onUnreachable responds to a client for which no backend could be reached.
func (p *pair) onUnreachable(err error) {
	if !p.handshake.forwards {
		p.w.Loop.Post(p.acceptFirstProtocol)
		return
	}
	p.countUnserved(err)
	p.logBackend(upstream.Unserved(err))
	a := &session.HandshakeResponse{Status: outage.Status(err)}
	p.s.o.Failures.Count(a.Status, err)
	if a.Status == http.StatusServiceUnavailable {
		a.Fields = []http1.Field{{Name: []byte("Retry-After"), Value: []byte("1")}}
	}
	p.respondLater(a)
}

// begin attaches the client to p, whose backend has accepted the handshake, has yet to respond, or is gone.
func (p *pair) begin(ch session.Channel, o *session.Request) {
	if p.handshake != nil {
		p.w.LogBackend(ch, p.handshake.backend)
	}
	p.client, p.isKaazing, p.protocol, p.deflate, p.handshake = ch, o.Kaazing, o.Protocol, o.Deflate, nil
	ch.SetHighWater(p.s.o.MaxPending)
	switch {
	case p.state == stateQueued: // The client keeps waiting for a backend.
	case p.backend == nil:
		p.onBackendLost(p.lease.Err(), p.isConnected())
	case p.isConnected():
		session.Serves(p.backend, ch)
		p.passDeflated(ch)
	}
}
