package session

import (
	"bytes"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A Request is what a client has asked for, whatever carried it: an HTTP request, a WebSocket handshake, the request
// inside an envelope of an emulation, or a bare TCP connection. The carrier fills it in, the admission adds the login,
// and the service and its pool of backends read it.
//
// A Request and its slices are borrowed until the call that gets it returns.
type Request struct {
	// Client is the connection on which the request came. Its RemoteAddr is the client's own, also behind a trusted
	// proxy or another member.
	Client Transport
	// Head is the request as it was parsed. It is nil for a TCP or UDP client and for an inner handshake, and then only
	// those of the following fields are set that the carrier has.
	Head *http1.Request

	Method []byte        // that the client means, even if it had to send another one
	Host   []byte        // that the client has asked for, as it wrote it; empty for some clients of HTTP/1.0
	Secure bool          // the client speaks TLS, with us or with a proxy in front of us
	Path   []byte        // as sent, without the query and without a method in front
	Accept string        // the path of the accept URI
	Below  []byte        // what of Path lies below the accept URI
	Query  []byte        // as sent
	Fields []http1.Field // the header
	Origin []byte        // of the page that the client runs in; nil for none
	ID     string        // for logs and backends; empty unless requests get IDs

	// IsOriginClaimed says that Origin is from the URL of a GET, into which any page can write it. No backend is told of it.
	IsOriginClaimed bool

	// The login, which is empty where nobody has to log in.
	Principal string
	Roles     []string
	Expires   time.Time // zero for never
	Ticket    any       // what the route's guard knows of it

	// Of a request for a conversation.
	Protocols []string  // the subprotocols that a backend may choose from, in the client's order
	Protocol  string    // the one that was agreed on; empty for none
	Deflate   bool      // the client and we may compress messages; see websocket.PassDeflated
	Since     []byte    // a returning client's place in a feed; nil for one that does not follow places, see [Places]
	Owners    []*Route  // see owners.go; nil for nearly all
	Target    Target    // empty for the accept URI itself
	Asked     time.Time // when its wait for a [HandshakeFunc] began, which may be before an upgrade of the process; zero for now
	Begun     any       // what a [HandshakeFunc] has given with the answer that begins the conversation
	Vendor    bool      // the client came by the extended handshake, and expects the close codes of KAAZING Gateway
}

// CloneTarget returns a request with copies of what a backend may be told of r: its host, path, query, header and ID.
func (r *Request) CloneTarget() Request {
	own := Request{Host: bytes.Clone(r.Host), Secure: r.Secure, Below: bytes.Clone(r.Below), Query: bytes.Clone(r.Query), ID: r.ID}
	own.Fields = make([]http1.Field, len(r.Fields))
	for i, f := range r.Fields {
		own.Fields[i] = http1.Field{Name: bytes.Clone(f.Name), Value: bytes.Clone(f.Value)}
	}
	return own
}

// CanRetry reports whether an HTTP request may be sent to a backend twice.
func (r *Request) CanRetry() bool { return r.Head.CanRetry(r.Method) }

// An Upgrade is what a handshake with a client agreed on.
type Upgrade struct {
	Request                   // for the service
	Heartbeat  []byte         // by which the client asks whether we live; nil for none.
	Progress   bool           // the client gets progress reports
	Mover      string         // the word of a client that can move; see [Mover]
	Extensions wsx.Extensions // of the vendor
	Arrival    Arrival

	LinkDeflate bool // the link of a resumable session may compress. Request.Deflate then says that its backend does
}

// A HandshakeFunc forwards the handshake r of a client to a backend. respond is called later, on the loop of w, unless
// cancel is called first because the client has left or has been rejected.
type HandshakeFunc func(w *Worker, r *Request, respond func(*HandshakeResponse)) (cancel func())

// Proto is what X-Forwarded-Proto says of a client that speaks TLS, or does not.
func Proto(secure bool) string {
	if secure {
		return "https"
	}
	return "http"
}

// A HandshakeResponse is a backend's response to the handshake of a client.
type HandshakeResponse struct {
	Status   int           // 101 begins the conversation
	Reason   string        // of the status
	Fields   []http1.Field // header fields for the client
	Body     []byte
	Protocol string     // that the backend has chosen
	Deflate  bool       // the backend has agreed to permessage-deflate
	Begun    any        // for [Request].Begun
	Backend  BackendUse // for the access log

	FromBackend bool // a status other than 101 is the backend's own, which no error page replaces
}
