package httpproxy

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
)

// With kz:client.grace or kz:handover, package proxy serves WebSockets on behalf of a Handler. This file applies the
// handler's header rules to their handshakes.

// RequestFields returns the header fields to forward for the WebSocket handshake r, with use-forwarded applied and Via
// added. The fields may alias r.
func (h *Handler) RequestFields(r *session.Request) (fields []http1.Field) {
	s, forwarded := h.acceptHandlerOf(r), h.o.Forwarded
	if h.o.DescribesWebSockets {
		forwarded = mode.Inject
	}
	received, relayed, listed := s.receivedFields(r), s.relayed(r.Head), http1.ConnectionOptions(r.Fields)
	for _, f := range received {
		isFromMember := headers.Alike(f.Name, h.o.Relayed) || relayed && http1.EqualFold(f.Name, headers.ForwardedFor)
		if forwards(forwarded, f.Name) && !isFromMember && !headers.RequestHop.Ends(f.Name, listed) {
			fields = append(fields, f)
		}
	}
	if forwarded == mode.Inject {
		fields = headers.InjectedBy(h.o.OmitsForwarded).AppendFields(fields, &headers.Client{
			Addr: r.Client.RemoteAddr().Addr(), Local: r.Client.LocalAddr().Addr(), Host: r.Host, Secure: r.Secure, Relayed: relayed, Received: received,
		})
	}
	if !h.o.NoVia {
		fields = append(fields, http1.Field{Name: []byte("Via"), Value: []byte("1.1 " + h.via)})
	}
	return fields
}

// ResponseRewriter returns a function that rewrites Location and cookies in the response to the handshake r, and pins a
// sticky session to the leased endpoint. The function runs on the loop of w, and its result is valid until the loop
// handles another response.
func (h *Handler) ResponseRewriter(w *session.Worker, r *session.Request) func(*upstream.Lease, *http1.Response) []http1.Field {
	s := h.acceptHandlerOf(r)
	c := &connection{h: h, pool: h.poolOf(w), w: w, exchange: exchange{handler: s, host: bytes.Clone(r.Head.Authority)}}
	c.req.hints, c.req.cookie.OverTLS = s.hintsOf(r, r.Head), r.Secure
	if h.o.PublicHost || h.o.Forwarded == mode.Inject {
		c.public = bytes.Clone(r.Host)
	}
	return func(lease *upstream.Lease, res *http1.Response) []http1.Field {
		backend, err := h.backendOf(lease.Backend().URI)
		if err != nil {
			return res.Headers()
		}
		c.backend, c.lease = backend, *lease // The copy of the lease is only read.
		return s.responseFields(c, res)
	}
}

// acceptHandlerOf returns the handler of the accept URI that has the accept path of r, preferring one with the same
// host and port.
func (h *Handler) acceptHandlerOf(r *session.Request) *acceptHandler {
	best, requested := h.accepts[0], authority(session.Proto(r.Secure), string(r.Head.Authority))
	for _, s := range h.accepts {
		switch a := &s.accept; {
		case a.root != r.Accept:
		case a.authority == requested:
			return s
		case best.accept.root != r.Accept || a.scheme == session.Proto(r.Secure):
			best = s
		}
	}
	return best
}
