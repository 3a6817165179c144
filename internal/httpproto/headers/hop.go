package headers

import "github.com/kzfast/kzfast/internal/httpproto/http1"

// A Hop says which fields of one kind of message end at the gateway (RFC 9110 §7.6.1). It is immutable.
type Hop struct {
	// ending are the fields that end here, besides those that do so in every message.
	ending []string
	// protected are the fields that pass even if Connection names them. Otherwise a sender could have the gateway remove
	// what the receiver relies on.
	protected []string
	// protectsForwarding adds Forwarded and X-Forwarded-* to protected.
	protectsForwarding bool
}

var (
	// RequestHop and ResponseHop are for http.proxy, where a body passes in its own framing.
	RequestHop = &Hop{
		ending:    []string{"HTTP2-Settings"},
		protected: []string{"Via", "Host", "Content-Length", "Transfer-Encoding"}, protectsForwarding: true,
	}
	ResponseHop = &Hop{
		ending:    []string{"HTTP2-Settings"},
		protected: []string{"Content-Length", "Transfer-Encoding"},
	}

	// HandshakeHop and HandshakeResponseHop are for a proxy that forwards a WebSocket handshake. It writes each message anew,
	// so the framing ends here too.
	HandshakeHop = &Hop{
		ending:    []string{"HTTP2-Settings", "TE", "Trailer", "Transfer-Encoding", "Content-Length"},
		protected: credentials,
	}
	HandshakeResponseHop = &Hop{
		ending:    []string{"Trailer", "Transfer-Encoding", "Content-Length"},
		protected: credentials,
	}
)

// credentials are the fields by which a backend decides whether to admit a client.
var credentials = []string{"Cookie", "Authorization", "Origin"}

// Ends reports whether the field with that name must not be passed on. listed is [http1.ConnectionOptions] of the message.
func (h *Hop) Ends(name, listed []byte) bool {
	if isAboutConnection(name) || http1.IsOneOf(name, h.ending...) {
		return true
	}
	return len(listed) > 0 && http1.HasOption(listed, name) && !h.protects(name)
}

func (h *Hop) protects(name []byte) bool {
	return http1.IsOneOf(name, h.protected...) || h.protectsForwarding && IsForwarding(name)
}

func isAboutConnection(name []byte) bool {
	switch len(name) {
	case len("Upgrade"), len("Connection"), len("Proxy-Connection"):
		return http1.IsOneOf(name, "Upgrade", "Connection", "Keep-Alive", "Proxy-Connection")
	}
	return false
}
