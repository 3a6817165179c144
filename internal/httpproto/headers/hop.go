package headers

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// A Hop lists the hop-by-hop fields of one kind of message, which the gateway does not forward (RFC 9110 §7.6.1). It is
// immutable.
type Hop struct {
	// hopByHop are the names of the hop-by-hop fields.
	hopByHop []string
	filter   NameFilter // quickly rules out most names that are not in hopByHop
	// protected are the fields that pass even if Connection names them. Otherwise a sender could have the gateway
	// remove what the receiver relies on.
	protected []string
	// protectsForwarding adds Forwarded and X-Forwarded-* to protected.
	protectsForwarding bool
}

var (
	// RequestHop and ResponseHop list the hop-by-hop fields for http.proxy. It forwards a body with its original
	// framing, so Content-Length and Transfer-Encoding are passed on.
	RequestHop = newHop(Hop{
		hopByHop:  []string{"HTTP2-Settings"},
		protected: []string{"Via", "Host", "Content-Length", "Transfer-Encoding"}, protectsForwarding: true,
	})
	ResponseHop = newHop(Hop{
		hopByHop:  []string{"HTTP2-Settings"},
		protected: []string{"Content-Length", "Transfer-Encoding"},
	})

	// HandshakeHop and HandshakeResponseHop are for a proxy that forwards a WebSocket handshake. That proxy rebuilds
	// each message, so it drops the framing fields too.
	HandshakeHop = newHop(Hop{
		hopByHop:  []string{"HTTP2-Settings", "TE", "Trailer", "Transfer-Encoding", "Content-Length"},
		protected: credentials,
	})
	HandshakeResponseHop = newHop(Hop{
		hopByHop:  []string{"Trailer", "Transfer-Encoding", "Content-Length"},
		protected: credentials,
	})
)

// newHop completes h with the fields that are hop-by-hop in every message.
func newHop(h Hop) *Hop {
	h.hopByHop = append(h.hopByHop, "Connection", "Upgrade", "Keep-Alive", "Proxy-Connection")
	h.filter.Add(h.hopByHop...)
	return &h
}

// Names lists the fields that are dropped even if Connection does not name them. The caller must not modify the list.
func (h *Hop) Names() []string { return h.hopByHop }

// Listed returns options, the result of [http1.ConnectionOptions], for [Hop.Ends]. It returns nil for what browsers send
// in a WebSocket handshake, which names only fields that every Hop drops anyway.
func Listed(options []byte) []byte {
	if http1.EqualFold(options, "Upgrade") || http1.EqualFold(options, "keep-alive, Upgrade") {
		return nil
	}
	return options
}

// credentials are the fields by which a backend decides whether to admit a client.
var credentials = []string{"Cookie", "Authorization", "Origin"}

// Ends reports whether the field with that name must not be passed on. listed is [http1.ConnectionOptions] of the
// message.
func (h *Hop) Ends(name, listed []byte) bool {
	if h.filter.MayHave(name) && http1.IsOneOf(name, h.hopByHop...) {
		return true
	}
	return len(listed) > 0 && http1.HasOption(listed, name) && !h.protects(name)
}

func (h *Hop) protects(name []byte) bool {
	return http1.IsOneOf(name, h.protected...) || h.protectsForwarding && IsForwarding(name)
}
