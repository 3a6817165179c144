package proxy

import (
	"errors"
	"os"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// An HTTPProxy is an HTTP reverse proxy (http.proxy) that delegates its WebSocket upgrades to a [Service]. Both share
// one backend pool.
type HTTPProxy interface {
	Pool() *upstream.Pool
	// AppendHandshakeLines appends the header lines that the HTTP proxy would send to a backend for the handshake r,
	// except those that are generated for each WebSocket handshake.
	AppendHandshakeLines(dst []byte, r *session.Request) []byte
	// ResponseRewriter returns a function that applies the HTTP proxy's header rules to the backend's response to r.
	ResponseRewriter(w *session.Worker, r *session.Request) func(*upstream.Lease, *http1.Response) []http1.Field
}

// openPool returns the service's view of its backends.
func (s *Service) openPool() *upstream.View {
	var backends []*upstream.Backend
	for _, t := range s.o.Targets {
		backends = append(backends, &upstream.Backend{
			URI: t.URI, Addrs: t.Addrs, Probe: t.Probe,
			Datagrams: transport.CarriesDatagrams(t.Path), Opaque: !s.hasHandshakes,
		})
	}
	o := s.o.Upstream
	o.ViewState, o.Owner = &s.view, s
	if s.countsApart() {
		o.Pool, o.CountsApart = s.o.HTTPProxy.Pool(), true
	}
	return upstream.Open(backends, o, s.o.Logger)
}

// countsApart reports whether s uses the own backends of an HTTP proxy, whose statistics list its connects separately.
func (s *Service) countsApart() bool { return s.o.HTTPProxy != nil && s.o.Upstream.Pool == nil }

// stats returns the statistics of the service's own connections, by target. A user of a named pool has none.
func (s *Service) stats() (list []*upstream.Stats) {
	if s.upstreams.OwnsPool() {
		return upstream.StatsOf(s.upstreams.Backends())
	}
	if s.countsApart() {
		for _, b := range s.upstreams.Backends() {
			list = append(list, b.ViewStats())
		}
	}
	return list
}

// isFailedHandshake reports whether a backend shared with an HTTP proxy accepted the connection ch, and then dropped it
// or responded with a gateway error. A client can provoke both, so neither may mark the backend as down for HTTP
// requests.
func (p *pair) isFailedHandshake(ch session.Dialed) bool {
	if ws := websocket.Of(ch); ws == nil || !p.awaitsResponse() || !p.lease.Backend().HTTP || !ws.WasReached() || upstream.IsDropped(ws.Cause()) {
		return false
	}
	rejected, ok := errors.AsType[*wsproto.DisagreedError](causeOf(ch))
	return !ok || p.isServerFault(rejected.Status)
}

// countResponse records the HTTP status of a backend's handshake response, also in the request statistics of an HTTP
// proxy that shares the pool.
func (p *pair) countResponse(status int) {
	p.lease.Responded(status)
	if p.lease.Backend().HTTP {
		p.lease.Endpoint().RecordResponse(status, clock()-p.began)
	}
}

// handshakeRetry is the delay before backends that have failed a client's handshake are tried again, if kz:handover is
// on.
const handshakeRetry = time.Second

// retriesOwnEndpoint reports whether to redial a sticky client's backend once after the backend dropped the handshake
// without a response. A dead backend refuses the second connection, and only then does the client get another backend.
func retriesOwnEndpoint(p *pair, err error) bool {
	_, hasResponse := errors.AsType[*wsproto.DisagreedError](err)
	if hasResponse || errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	return p.lease.IsSticky() && p.sends == 1 && len(p.s.upstreams.Endpoints()) > 1
}

// onFailedHandshake retries a failed handshake by the rules of the HTTP proxy that shares the pool. If kz:handover is
// on, the backends may be restarting, so retries go on until [Options].Wait has passed.
func (p *pair) onFailedHandshake(err error) {
	if rejected, ok := errors.AsType[*wsproto.DisagreedError](err); ok {
		p.countResponse(rejected.Status)
	} else {
		p.lease.Endpoint().Dropped()
	}
	p.logAttempt(err)
	if retriesOwnEndpoint(p, err) {
		p.dial()
		return
	}
	p.lease.Skip(err)
	if !p.mayResend() {
		p.attempt().Continue(err)
		return
	}
	if p.handover == nil {
		if !p.lease.IsSticky() && !errors.Is(err, os.ErrDeadlineExceeded) {
			err = p.lease.Acquire()
		}
		p.attempt().Continue(err)
		return
	}
	switch left := p.handover.waitingSince + p.s.o.Wait - clock(); {
	case left <= 0:
		p.attempt().Continue(err)
	case p.lease.Acquire() == nil:
		p.attempt().Continue(nil)
	default:
		p.state, p.lease = stateQueued, p.s.upstreams.NewLease(p.lease.Request())
		p.w.Loop.After(min(left, handshakeRetry), p.redial)
	}
}
