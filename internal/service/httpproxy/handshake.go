package httpproxy

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/upstream"
)

// With kz:client.grace or kz:handover, package proxy serves WebSockets on behalf of a Handler. This file applies the
// handler's header rules to their handshakes.

// AppendHandshakeLines appends the header lines to forward for the WebSocket handshake r, with use-forwarded applied and
// Via added. It omits those that package proxy generates for each handshake.
func (h *Handler) AppendHandshakeLines(dst []byte, r *session.Request) []byte {
	s := h.acceptHandlerOf(r)
	received := s.receivedFields(r)
	if h.handshakeSelection.Load() == nil {
		h.handshakeSelection.Store(newHandshakeSelection(&h.o))
	}
	dst = h.handshakeSelection.Load().AppendLines(dst, received)
	if h.o.handshakeForwarded() == mode.Inject {
		dst = headers.InjectedBy(h.o.OmitsForwarded).AppendLines(dst, &headers.Client{
			Addr: r.Client.RemoteAddr().Addr(), Local: r.Client.LocalAddr().Addr(), Host: r.Host, Secure: r.Secure, Relayed: s.relayed(r.Head), Received: received,
		})
	}
	return h.appendVia(dst)
}

// handshakeForwarded returns the value of use-forwarded for [Handler.AppendHandshakeLines].
func (o *Options) handshakeForwarded() mode.Forwarded {
	if o.DescribesWebSockets {
		return mode.Inject
	}
	return o.Forwarded
}

// newHandshakeSelection returns the choice of headers for [Handler.AppendHandshakeLines]. Package proxy applies
// Options.Request itself, each time that it dials.
func newHandshakeSelection(o *Options) *headers.Selection {
	s := newSelection(o, o.handshakeForwarded(), nil)
	prefixes, names := []string{"Sec-WebSocket-", "Kz-"}, append([]string{"Host", "Expect"}, headers.HandshakeHop.Names()...)
	withholds := s.Withholds
	s.Withholds = func(name []byte) bool {
		hasPrefix := func(prefix string) bool { return http1.HasPrefix(name, prefix) }
		return withholds(name) || slices.ContainsFunc(prefixes, hasPrefix) || http1.IsOneOf(name, names...) || headers.Alike(name, headers.Resume)
	}
	s.Special.AddPrefixes(prefixes...)
	s.Special.Add(names...)
	return s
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
