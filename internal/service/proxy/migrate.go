package proxy

import (
	"net/http"
	"net/netip"
	"slices"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// This file moves proxied sessions to the new Service after a configuration reload. Normally the gateway calls Adopt
// for each session. But a queued client may get a backend before the call, or still be in its handshake. Such a client
// moves to the Service whose pool selected the backend.

// IsWaiting reports whether the backend is being dialed. A reload moves the session only after the dial has finished.
func (p *pair) IsWaiting() bool { return p.state == stateDialing || p.state == stateRedialing }

// Adopt moves the session of the client ch to s after a configuration reload, with its backend connection. It returns
// the session's receiver, or nil if old does not belong to a proxy service.
func (s *Service) Adopt(ch session.Channel, old session.Receiver) session.Receiver {
	p, ok := old.(*pair)
	if !ok {
		return nil
	}
	p.lease.Migrate(s.upstreams)
	if !p.moveTo(s) {
		return p
	}
	switch {
	case p.backend != nil:
		d, to := p.dialingTo(p.lease.URI())
		p.backend.Rehome(p, d, to)
		session.ReassignBackend(p.backend, ch)
		p.backend.SetHighWater(s.o.MaxPending)
	case p.state == stateQueued && !p.lease.Admission().IsWaiting():
		p.attempt().Wait()
	}
	p.resume(ch)
	return p
}

// serviceOf returns the service that owns the backend pool of l. A reload may have replaced it while the client was
// queued.
func serviceOf(l *upstream.Lease) *Service { return l.Owner().(*Service) }

// moveTo makes s the service of this session, as after a reload. If s cannot serve the client, moveTo rejects the
// client and reports false.
func (p *pair) moveTo(s *Service) bool {
	if p.s == s {
		return true
	}
	changesState := p.s.State != s.State
	p.s = s
	switch f := p.handover; {
	case f == nil:
	case s.o.Handover != mode.NoHandover:
		if f.listed && changesState {
			p.listForSweep()
		}
	case f.moved && !p.isConnected(): // Handovers are now off, so no backend would get this client's resume token.
		p.reject(wsproto.CodeServiceRestart, http.StatusServiceUnavailable)
		return false
	default:
		f.Truncate()
		p.handover = nil
		p.lease.AllowDown()
	}
	switch {
	case !p.updatePreamble(p.client):
		p.reject(wsproto.CodePolicyViolation, http.StatusForbidden)
	case p.awaitsResponse() && !s.CanForwardHandshake() && (p.handshake.forwards || p.handshake.protocols != nil):
		p.reject(wsproto.CodeServiceRestart, http.StatusServiceUnavailable)
	default:
		return true
	}
	return false
}

// reject ends a client that its new service cannot serve: with status during its handshake, and with code afterwards.
func (p *pair) reject(code wsproto.Code, status int) {
	if p.backend == nil {
		p.state = stateIdle
		p.release()
	}
	if p.awaitsResponse() {
		p.respondLater(&session.HandshakeResponse{Status: status})
		return
	}
	failClient(p, closeFrame{code: code})
}

// updatePreamble adds or drops the connection preamble after a reload has toggled [Options.Preamble]. It reports false
// if that function refuses the client. ch is nil for a client that is still in its handshake, or has left.
func (p *pair) updatePreamble(ch session.Channel) bool {
	switch {
	case p.s.o.Preamble == nil:
		p.preamble = nil
	case p.preamble == nil:
		client := netip.AddrPortFrom(netip.IPv4Unspecified(), 0)
		if ch != nil {
			client = ch.RemoteAddr()
		} else if p.awaitsResponse() {
			client = p.handshake.client
		}
		user, _ := session.LoginOf(ch)
		head := p.s.o.Preamble(client, &session.Request{Principal: user})
		if head == nil {
			return false
		}
		p.preamble = &head
	}
	return true
}

// dialingTo returns the WebSocket options and dial parameters for the backend with that URI. d is nil if the backend is
// no longer configured, or is no WebSocket server.
func (p *pair) dialingTo(uri string) (d *session.Dialing, to session.DialInfo) {
	i := slices.IndexFunc(p.s.o.Targets, func(t Target) bool { return t.URI == uri })
	if i < 0 {
		return nil, to
	}
	t := &p.s.o.Targets[i]
	if t.WebSocket != nil && t.WebSocket.Emulated { // Only an emulated WebSocket opens further connections.
		to = p.forClient(t, session.DialInfo{Path: t.Path})
	}
	return t.WebSocket, to
}

// resume applies the current service's limits to the client ch after a configuration reload or a binary upgrade.
func (p *pair) resume(ch session.Channel) {
	ch.SetHighWater(p.s.o.MaxPending)
	if p.backend != nil && p.isConnected() {
		p.passDeflated(ch)
	}
	if p.clientPaused || p.backendPaused {
		p.w.Loop.Post(p.unpause)
	}
}
