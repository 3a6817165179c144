package proxy

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// Preview returns the backend that the client of r would get, without a lease. If that backend has a handshake, Preview
// writes it to a connection from w, whose loop must only pretend to dial. It is safe for any goroutine.
func (s *Service) Preview(w *session.Worker, r *session.Request) upstream.Preview {
	client := r.Client.RemoteAddr()
	p := &pair{s: s, w: w, protocol: r.Protocol, deflate: r.Deflate}
	p.handshake = &handshake{clientRequest: s.clientRequestOf(client, r), protocols: r.Protocols}
	p.init(client, r)
	to := p.lease.Preview()
	if d := s.o.Targets[to.Backend].WebSocket; d != nil {
		p.dialWebSocket(d, session.DialInfo{})
	}
	return to
}
