package session

import (
	"bytes"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A Request describes a client's request in any protocol: an HTTP request, a WebSocket handshake, a request wrapped by
// a WebSocket emulation, or a raw TCP connection. The protocol's code fills it in, authentication adds the user, and
// the service and its backend pool read it.
//
// A Request and its slices are valid only during the call that receives it.
type Request struct {
	// Client is the connection on which the request arrived. Its RemoteAddr is the real client's address, even behind a
	// trusted proxy or another member.
	Client Transport
	// Head is the parsed HTTP request. It is nil for a TCP or UDP client and for a handshake nested in a WebSocket. In
	// those cases, only the fields below that the protocol provides are set.
	Head *http1.Request

	Method  []byte        // Method is the effective method, after any method override.
	Host    []byte        // Host is the host as the client wrote it. It may be empty in HTTP/1.0.
	Secure  bool          // The client speaks TLS, with us or with a proxy in front of us.
	Path    []byte        // Path is the path as sent, without the query or a method override prefix.
	Accept  string        // Accept is the path of the accept URI that has matched.
	Subpath []byte        // Subpath is the rest of Path after the path of the accept URI.
	Query   []byte        // Query is the raw query string.
	Fields  []http1.Field // Fields are the request's header fields.
	Origin  []byte        // Origin is the web origin of the client's page, or nil.
	ID      string        // ID identifies the request in logs and to backends. It is empty if request IDs are disabled.

	Claims

	// These fields describe the authenticated user. They are empty if the route requires no login.
	Identity
	Expires time.Time // Expires is when the login expires, or zero if it never does.
	Ticket  any       // Ticket is the authenticator's own record of the login.

	// The remaining fields are set only for a request that opens a session.
	Protocols    []string  // Protocols are the subprotocols that a backend may choose from, in the client's order.
	Protocol     string    // Protocol is the negotiated subprotocol, or "".
	Since        []byte    // Since is the client's last position in a feed, or nil if it has not asked for [Positions].
	Owners       []*Route  // Owners are the other routes whose logins and limits apply. It is usually nil.
	Target       Target    // Target is the requested host and path, or empty for the accept URI itself.
	WaitingSince time.Time // WaitingSince is when the client began to wait for a [HandshakeFunc], possibly in the previous process. Zero means now.
	Begun        any       // Begun is the state that the service returned in [HandshakeResponse].Begun, or nil.
	Kaazing      bool      // The client used KAAZING's extended handshake, and expects the close codes of KAAZING Gateway.

	Compression
}

// WithoutHead returns a copy of r that lacks the request line and the header fields. Of the client's input, it refers
// only to Origin and Since.
func (r *Request) WithoutHead() Request {
	return Request{
		Client: r.Client, Secure: r.Secure, Accept: r.Accept, Origin: r.Origin, ID: r.ID, Claims: r.Claims,
		Identity: r.Identity, Expires: r.Expires, Ticket: r.Ticket,
		Protocols: r.Protocols, Protocol: r.Protocol, Since: r.Since, Owners: r.Owners, Target: r.Target,
		WaitingSince: r.WaitingSince, Begun: r.Begun, Kaazing: r.Kaazing, Compression: r.Compression,
	}
}

// Compression describes the permessage-deflate of a [Request] that opens a WebSocket.
type Compression struct {
	Deflate      bool   // The client has negotiated permessage-deflate.
	DeflateOffer string // DeflateOffer, if set, is an offer for a backend. The client can take any answer to it.
}

// An Identity is what a login has established about a user.
type Identity struct {
	Principal   string
	Roles       []string
	TokenClaims string // TokenClaims are the claims of the user's token that backends get, as package headers encodes them.
}

// Claims records what the sender of a [Request] has stated without proof.
type Claims struct {
	// IsOriginClaimed is set if Origin was taken from the URL of a GET request, where any web page can forge it. Such
	// an origin is not forwarded to backends.
	IsOriginClaimed bool

	// ClaimsProxy is set if an untrusted sender's forwarding headers have been removed from the request, and ClaimsPrefix if
	// X-Forwarded-Prefix was among them.
	ClaimsProxy, ClaimsPrefix bool
}

// CloneTarget returns a deep copy of the parts of r that may be forwarded to a backend: the host, path, query, header
// fields and ID.
func (r *Request) CloneTarget() Request {
	own := Request{Host: bytes.Clone(r.Host), Secure: r.Secure, Subpath: bytes.Clone(r.Subpath), Query: bytes.Clone(r.Query), ID: r.ID}
	own.Fields = make([]http1.Field, len(r.Fields))
	for i, f := range r.Fields {
		own.Fields[i] = http1.Field{Name: bytes.Clone(f.Name), Value: bytes.Clone(f.Value)}
	}
	return own
}

// CanRetry reports whether an HTTP request may be sent to a backend twice.
func (r *Request) CanRetry() bool { return r.Head.CanRetry(r.Method) }

// An Upgrade is the result of a client's WebSocket handshake: the request and the negotiated options.
type Upgrade struct {
	Request                   // Request is passed to Service.Open.
	Heartbeat  []byte         // Heartbeat is the text message that the client uses as a ping, or nil.
	Progress   bool           // The client gets progress reports.
	MoveToken  string         // MoveToken is the token of a client that can move to a new connection; see [MoveToken].
	Extensions wsx.Extensions // Extensions are the negotiated extensions of KAAZING Gateway.
	Arrival    Arrival

	Terms       wsproto.DeflateTerms // Terms are those of permessage-deflate if the client's backend has set them.
	LinkDeflate bool                 // LinkDeflate enables compression on the connection of a resumable client. Request.Deflate then refers to its backend.
}

// A HandshakeFunc forwards the handshake r of a client to a backend. respond is called later, on the loop of w, unless
// cancel is called first because the client has left or has been rejected.
type HandshakeFunc func(w *Worker, r *Request, respond func(*HandshakeResponse)) (cancel func())

// Proto returns the value of X-Forwarded-Proto for a client with or without TLS.
func Proto(secure bool) string {
	if secure {
		return "https"
	}
	return "http"
}

// A HandshakeResponse is a backend's response to the handshake of a client.
type HandshakeResponse struct {
	Status   int           // Status is the HTTP status code. 101 starts the session.
	Reason   string        // Reason is the reason phrase of the status line.
	Fields   []http1.Field // Fields are the header fields to send to the client.
	Cookie   []byte        // Cookie is the Set-Cookie value of the gateway's own sticky cookie in a 101, or nil.
	Body     []byte
	Protocol string                // Protocol is the subprotocol that the backend has chosen.
	Deflate  bool                  // The backend has agreed to permessage-deflate.
	Terms    *wsproto.DeflateTerms // Terms are the backend's answer to the client's own offer of permessage-deflate, or nil.
	Begun    any                   // Begun is the service's state, which Service.Open gets back in [Request].Begun, instead of the target and the headers.
	Backend  BackendUse            // Backend describes the connection attempts for the access log.

	FromBackend bool // The rejection is the backend's own, so no error page replaces it.
}
