package proxy

import (
	"errors"
	"net/http"
	"net/netip"

	"github.com/kzfast/kzfast/internal/service/mode"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// A backendState is how far a pair has come with its backend. A failed dial leads back to stateIdle and a handover to
// stateQueued; any other end leaves the state as it is.
type backendState uint8

const (
	stateIdle      backendState = iota // no backend is needed yet, or none was found
	stateQueued                        // in the wait queue of the pool
	stateDialing                       // connecting, or in the handshake
	stateRedialing                     // the backend chose another subprotocol than the client was told, and is asked again
	stateConnected
)

func (p *pair) isConnected() bool { return p.state == stateConnected }

// requestOf describes a client to the pool. Only a site sets cookies, so elsewhere a client without a session is known by its address.
func (s *Service) requestOf(client netip.Addr, req *session.Request) (r upstream.Request) {
	if s.o.Upstream.Policy == upstream.Hash {
		r = s.o.Upstream.Sticky.RequestOf(client, req)
		r.NewSession = r.NewSession && s.followsSite()
	}
	r.Framed = true
	return r
}

// init prepares the lease and the handover for a new client.
func (p *pair) init(client netip.AddrPort, req *session.Request) {
	r := p.s.requestOf(client.Addr(), req)
	r.HealthyOnly = p.s.o.Handover != mode.NoHandover
	p.lease = p.s.upstreams.NewLease(r)
	if p.s.o.Handover == mode.NoHandover {
		return
	}
	p.handover = &handover{waitingSince: clock()}
	if p.handshake != nil {
		p.handover.request = p.handshake.clientRequest
	}
	if p.awaitsResponse() {
		p.handover.waitingSince = p.handshake.since
	}
}

// dial connects to the next endpoint, waits for one, or turns the client away.
func (p *pair) dial() { p.onAcquired(p.lease.Acquire()) }

// onAcquired continues with the result of acquiring the lease.
func (p *pair) onAcquired(err error) {
	if !p.moveTo(serviceOf(&p.lease)) {
		return
	}
	p.state = stateIdle
	switch {
	case err == nil:
		p.connect()
	case errors.Is(err, upstream.ErrBusy):
		p.enqueue()
	case p.awaitsResponse():
		p.onUnreachable(err)
	default:
		if p.handover != nil && p.handover.moved {
			p.s.handovers.countClosed(timedOut)
		}
		p.onBackendLost(err, false)
		if p.near == nil {
			p.release()
		}
	}
}

// enqueue has the client wait for an endpoint.
func (p *pair) enqueue() {
	since := clock()
	if p.handover != nil {
		since = p.handover.waitingSince
	} else if p.awaitsResponse() {
		since = p.handshake.since
	}
	p.state = stateQueued
	p.lease.Wait(epoch.Add(since+p.s.o.Wait), p.w.Loop.Post, p.onAcquired)
}

// connect dials the leased endpoint.
func (p *pair) connect() {
	w, addr, t := p.w, p.lease.Endpoint().Addr, &p.s.o.Targets[p.lease.Backend().Index]
	p.state, p.began = stateDialing, clock()
	p.logBackend(p.lease.Attempt(0, nil))
	switch {
	case p.lease.Endpoint().IsRelayed():
		p.far = p.dialRelayed(t)
	case t.Datagrams != nil:
		p.far = session.DialDatagrams(w, func(open func(session.Transport) session.Handler) {
			t.Datagrams(w, addr, p.layers(t, t.TLS).Open(open))
		}, p)
	case t.WebSocket != nil:
		p.far = p.dialWebSocket(p.dialing(t), addr)
	default:
		p.far = session.DialStream(w, addr, p.layers(t, t.TLS), p)
	}
}

// dialRelayed connects to t through another member, which adds the backend's TLS.
func (p *pair) dialRelayed(t *Target) session.Dialed {
	var head []byte
	if p.head != nil {
		head = *p.head
	}
	addr, layers := p.lease.Endpoint().Relay().Layers(head)
	if t.WebSocket == nil {
		return session.DialStream(p.w, addr, layers, p)
	}
	d := *t.WebSocket
	d.TLS = layers
	return p.dialWebSocket(&d, addr)
}

// layers returns tls on top of whatever tells t who the client is: a PROXY protocol header or a tunnel.
func (p *pair) layers(t *Target, tls session.TLS) session.TLS {
	if p.head != nil {
		tls = tls.Behind(*p.head)
	}
	switch {
	case t.Reversed && p.near != nil:
		return tls.For(p.near.RemoteAddr())
	case t.Reversed && p.handshake != nil:
		return tls.For(p.handshake.client)
	}
	return tls
}

func (p *pair) dialWebSocket(d *session.Dialing, addr netip.AddrPort) session.Dialed {
	if d.Emulated || !p.deflate && p.handshake == nil && p.handover == nil && p.s.o.Request == nil {
		return d.Dial(p.w, addr, p.protocol, p)
	}
	h := &wsproto.Handshake{Deflate: p.deflate && p.handover == nil} // the next backend might not agree to compression
	var request *clientRequest
	if p.handshake != nil {
		request, h.Protocols = p.handshake.clientRequest, p.handshake.protocols
	} else if p.handover != nil {
		request = p.handover.request
	}
	request.applyTo(h, d, p.s.o.Request)
	if p.handover != nil {
		p.handover.addToken(h)
	}
	if p.protocol != "" {
		h.Protocols = []string{p.protocol}
	}
	return d.DialHandshake(p.w, addr, h, p)
}

// dialing returns how to open a WebSocket to t for this client; nil if t speaks something else.
func (p *pair) dialing(t *Target) *session.Dialing {
	if t.WebSocket == nil || p.head == nil && !t.Reversed {
		return t.WebSocket
	}
	own := *t.WebSocket
	own.TLS = p.layers(t, own.TLS)
	return &own
}

// onDialError goes on from an endpoint that was not connected, or has rejected the handshake.
func (p *pair) onDialError(err error) {
	var rejected *wsproto.DisagreedError
	switch {
	case !p.needsBackend():
		p.state = stateIdle
		p.lease.Release()
		return
	case p.state == stateRedialing:
		p.connect()
		return
	case !errors.As(err, &rejected) || p.isServerFault(rejected.Status):
		p.lease.FailHandshake(err)
	case p.forwardsRequest():
		p.countResponse(rejected.Status)
		p.lease.Skip(err)
	default: // the request is our own, so the operator has to know
		p.lease.Endpoint().Refused(err)
		p.lease.Skip(err)
	}
	p.logAttempt(err)
	if p.handover != nil && p.handover.unauthorized {
		p.state = stateIdle
		session.BackendEnded(p.near, nil)
		p.end(wsproto.CodePolicyViolation, "the back end asks for another login")
		return
	}
	// Endpoints that recover between attempts keep the client out of the queue, which would enforce the deadline.
	if p.handover != nil && clock()-p.handover.waitingSince >= p.s.o.Wait {
		p.onAcquired(err)
		return
	}
	p.dial()
}

// countUnserved counts a client that has got no backend, unless its own request was rejected.
func (p *pair) countUnserved(err error) {
	var rejected *wsproto.DisagreedError
	if !errors.As(err, &rejected) || !p.forwardsRequest() || p.isServerFault(rejected.Status) {
		p.lease.CountUnserved(err)
	}
}

// needsBackend reports whether the client, or what it has sent, still waits for a backend.
func (p *pair) needsBackend() bool {
	return !p.closing && (p.near != nil || p.early != nil || p.awaitsResponse())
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

// PromiseSlot is [upstream.Lease.PromiseSlot], for the session of an absent client.
func (p *pair) PromiseSlot() bool { return p.lease.PromiseSlot() }
