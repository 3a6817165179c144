package proxy

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/kaazing/wseclient"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A backendState is the progress of connecting a client to a backend. A failed dial leads back to stateIdle, and a
// change of backend to stateQueued. If the connection ends in any other way, the state does not change.
type backendState uint8

const (
	stateIdle      backendState = iota // No backend is needed yet, or none was found.
	stateQueued                        // The client waits in the queue of the backend pool.
	stateDialing                       // The connection or its handshake is in progress.
	stateRedialing                     // The backend chose another subprotocol than the client was told, and is asked again.
	stateConnected
)

func (p *pair) isConnected() bool { return p.state == stateConnected }

// requestOf returns what the pool needs to choose a backend for a client. A client without a sticky session goes to the
// least busy backend only if the handshake is known to start such a session. Otherwise the backend is chosen by a hash
// of the client's address.
func (s *Service) requestOf(client netip.Addr, req *session.Request) (r upstream.Request) {
	r = s.upstreams.RequestOf(client, req)
	r.NewSession = r.NewSession && (s.o.HTTPProxy != nil || s.o.Upstream.Sticky.IsSetIn101)
	r.Framed = true
	return r
}

// init prepares backend selection for a new client and, if enabled, the state for moving it to another backend later.
func (p *pair) init(client netip.AddrPort, req *session.Request) {
	detectStream(p, req)
	agent, _ := http1.Find(req.Fields, "User-Agent")
	p.isGateway = string(agent) == http1.Agent
	p.isUnvouched = p.s.o.Outcomes != nil && req.Client != nil && req.Client.Peer().IsUnvouchedRelay()
	r := p.s.requestOf(client.Addr(), req)
	r.HealthyOnly = p.s.o.Handover != mode.NoHandover
	p.lease = p.s.upstreams.NewLease(r)
	if p.s.o.Handover == mode.NoHandover {
		return
	}
	p.handover = &handover{waitingSince: clock()}
	if p.handshake != nil {
		p.handover.request = p.handshake.request.clone()
	}
	if p.awaitsResponse() {
		p.handover.waitingSince = p.handshake.since
	}
}

func (p *pair) attempt() upstream.Attempt {
	if p.s.hasHandshakes {
		p.lease.Admission().ExpectHandshake(p.clientAddr().Addr())
		if p.handover != nil && p.handover.moved {
			p.lease.Admission().ExpectHandover()
		}
	}
	return upstream.Attempt{Lease: &p.lease, Loop: p.w.Loop, Caller: caller{p}}
}

// dial connects to the next endpoint, queues the client for one, or rejects the client.
func (p *pair) dial() { p.attempt().Start() }

// A caller adapts a pair to [upstream.Caller], the callbacks by which the backend pool drives dialing and retries.
type caller struct{ *pair }

// OnAcquired is called after the pool has tried to select a backend. If a reload has happened meanwhile, OnAcquired
// moves the session to the new configuration, and reports false if the new configuration rejects the client.
func (p caller) OnAcquired(error) bool {
	if !p.moveTo(serviceOf(&p.lease)) {
		return false
	}
	p.state = stateIdle
	return true
}

// BeginWait marks the client as queued for a backend, and returns the deadline of the wait and true.
func (p caller) BeginWait() (time.Time, bool) {
	since := clock()
	if p.handover != nil {
		since = p.handover.waitingSince
	} else if p.awaitsResponse() {
		since = p.handshake.since
	}
	p.beginWait()
	return epoch.Add(since + p.s.o.Wait), true
}

// Dial starts a non-blocking connection to the backend that the pool has selected.
func (p caller) Dial() {
	t := &p.s.o.Targets[p.lease.Backend().Index]
	to := p.forClient(t, p.lease.DialInfo(t.Path))
	p.state, p.began = stateDialing, clock()
	p.logBackend(p.lease.LogEntry(0, nil))
	if t.WebSocket != nil {
		p.backend = p.dialWebSocket(t.WebSocket, to)
	} else {
		p.backend = session.DialStream(p.w, to, p.pair)
	}
}

// MayRetry logs the failed connection attempt, and reports whether the pool may try another backend. If not, it has
// dealt with the client itself.
func (p caller) MayRetry(err error) bool {
	p.logAttempt(err)
	switch f := p.handover; {
	case f != nil && f.unauthorized:
		p.state = stateIdle
		session.BackendEnded(p.client, nil)
		failClient(p.pair, closeFrame{wsproto.CodePolicyViolation, "the back end asks for another login"})
	case !p.mayResend():
		p.attempt().Continue(err)
	case f != nil && clock()-f.waitingSince >= p.s.o.Wait:
		// Enforce the wait limit here too: if endpoints keep recovering between attempts, the client never enters the
		// queue, which normally enforces it.
		p.attempt().Continue(err)
	default:
		return true
	}
	return false
}

// OnUnserved rejects or closes a client for which no backend could be connected. err says why.
func (p caller) OnUnserved(err error) {
	if p.awaitsResponse() {
		p.onUnreachable(err)
		return
	}
	if p.handover != nil && p.handover.moved {
		p.s.handovers.countClosed(timedOut)
	}
	p.onBackendLost(err, false)
	if p.client == nil {
		p.release()
	}
}

// forClient returns the dial parameters with the client's identity added for the backend t: a PROXY protocol header, or
// the client's address for a tunnel.
func (p *pair) forClient(t *Target, to session.DialInfo) session.DialInfo {
	if p.preamble != nil {
		to.Preamble = *p.preamble
	}
	if t.Reversed {
		to.Client = p.clientAddr()
	}
	return to
}

// clientAddr returns the client's remote address, or the zero value once the client has disconnected.
func (p *pair) clientAddr() (addr netip.AddrPort) {
	if p.client != nil {
		return p.client.RemoteAddr()
	}
	if p.handshake != nil {
		return p.handshake.client
	}
	return addr
}

// abandonDial aborts the dial for a client that has left. The pool may instead take over the connection, to see whether
// the backend still responds.
func (p *pair) abandonDial() {
	ws := websocket.Of(p.backend)
	if ws == nil || p.state != stateDialing || !ws.AwaitsResponse() || !p.lease.Admission().Abandon() {
		p.backend.Abort()
		return
	}
	p.lease.Admission().Linger(ws.DetachHandshake())
	p.backend, p.state = nil, stateIdle
	p.release()
}

func (p *pair) dialWebSocket(d *session.Dialing, to session.DialInfo) session.Dialed {
	if d.Emulated {
		return wseclient.Dial(p.w, to, d, p.protocol, p)
	}
	isPlain := !p.deflate && p.handshake == nil && p.handover == nil && p.s.o.Request == nil && p.end.byteStream() == nil
	if isPlain {
		return websocket.Dial(p.w, to, d, p.protocol, p)
	}
	if p.handshake == nil {
		p.handshake = takeHandshake(p.w)
		if p.handover != nil {
			p.handshake.request = p.handover.request
		}
	}
	q := p.handshake
	m, h := &q.memory, &q.memory.sent
	size := len(cmp.Or(q.request, &noRequest).lines) + addedLinesSize
	*h = wsproto.Handshake{Protocols: q.protocols, Lines: slices.Grow(m.sentLines[:0], size)}
	offerDeflate(p, h)
	q.request.applyTo(h, d, p.s.o.Request)
	if p.handover != nil {
		p.handover.addToken(h)
	}
	if p.end.byteStream() != nil {
		h.Lines = headers.AppendLine(h.Lines, streamField.Name, streamField.Value)
	}
	m.sentLines = h.Lines
	if p.protocol != "" {
		h.Protocols = []string{p.protocol}
	}
	return websocket.DialHandshake(p.w, to, d, h, p)
}

// offerDeflate adds an offer of compression to the backend's handshake h. Resumption and handover may begin at any
// message, so they insist on independent messages. For any other client, the backend chooses the terms.
func offerDeflate(p *pair, h *wsproto.Handshake) {
	q := p.handshake
	if p.handover == nil {
		h.Offer = q.offer
	}
	q.passesOffer = q.forwards && h.Offer != ""
	h.Deflate = h.Offer == "" && p.deflate && p.s.o.BackendCompression
}

// onDialError handles a failure to connect or a rejected handshake, usually by trying another endpoint.
func (p *pair) onDialError(err error) {
	var rejected *wsproto.DisagreedError
	switch {
	case !p.needsBackend():
		p.state = stateIdle
		p.lease.Release()
	case p.state == stateRedialing:
		caller{p}.Dial()
	case !errors.As(err, &rejected) || p.isServerFault(rejected.Status):
		p.attempt().Fail(upstream.HandshakeFailed, err)
	case p.forwardsRequest():
		p.countResponse(rejected.Status)
		p.attempt().Fail(upstream.ClientRejected, err)
	default: // The rejected handshake was the gateway's own, not the client's, so report it to the operator.
		p.lease.Endpoint().Refused(err)
		p.attempt().Fail(upstream.ClientRejected, err)
	}
}

// countUnserved records that a client got no backend. If the backend rejected the client's own request, only the
// response status is recorded.
func (p *pair) countUnserved(err error) {
	var rejected *wsproto.DisagreedError
	if !errors.As(err, &rejected) || !p.forwardsRequest() || p.isServerFault(rejected.Status) {
		p.lease.CountUnserved(err)
		p.s.o.Outcomes.Refuse(originOf(p))
	} else {
		p.s.o.Outcomes.Respond(originOf(p), rejected.Status)
	}
}

// needsBackend reports whether the client, or what it has sent, still waits for a backend.
func (p *pair) needsBackend() bool {
	isWanted := p.client != nil || p.early != nil || p.awaitsResponse()
	return !p.isCutOff() && isWanted
}

// forwardsRequest reports whether the handshake with the backend carries the client's path and headers.
func (p *pair) forwardsRequest() bool { return p.s.o.Forwarding.Client }

// isServerFault reports whether a handshake that was rejected with status counts against the endpoint. A client can
// provoke most errors by its request, unless another backend has accepted that request before.
func (p *pair) isServerFault(status int) bool {
	switch {
	case p.handover != nil && p.handover.moved:
		return isShutdownStatus(status)
	case p.forwardsRequest():
		return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
	}
	return status >= http.StatusInternalServerError
}

// IsQueued reports whether the handshake is waiting its turn at a busy backend, so that the default timeout does not
// apply.
func (p *pair) IsQueued() bool { return p.lease.Admission().IsQueued(clock() - p.began) }

// PromiseSlot reports whether ending this session would unblock a client that waits at the backend's connection limit.
// If so, the caller must end the session soon. It is used for resumable sessions whose own clients are disconnected.
func (p *pair) PromiseSlot() bool { return p.lease.PromiseSlot() }

// countSend counts a failed handshake on ch if the backend's application may have seen it. A connection that was
// dropped by a full listen queue does not count.
func countSend(p *pair, ch session.Dialed) {
	if p.state == stateDialing && ch.WasReached() && !upstream.IsDropped(causeOf(ch)) {
		p.sends = min(p.sends+1, 2)
	}
}

// mayResend reports whether the handshake may go to a backend again. A connected client that is being handed over
// keeps trying, because giving up would end its session.
func (p *pair) mayResend() bool {
	isHandedOver := p.handover != nil && p.handover.moved
	return isHandedOver || p.sends <= 1
}

// BackendAddr implements [session.BackendHolder].
func (p *pair) BackendAddr() netip.AddrPort { return p.lease.LogEntry(0, nil).Addr }

// logAttempt records the finished dial in the access log. err is nil unless the dial failed.
func (p *pair) logAttempt(err error) { p.logBackend(p.lease.LogEntry(clock()-p.began, err)) }

// logBackend adds the connection attempt u to the client's access log entry. During the client's handshake there is no
// entry yet, so the attempt is saved for later.
func (p *pair) logBackend(u session.BackendUse) {
	if p.awaitsResponse() {
		p.handshake.backend.Add(u)
	} else {
		p.w.LogBackend(p.client, u)
	}
}
