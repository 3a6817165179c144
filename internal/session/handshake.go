package session

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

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

// A HandshakeObserver is a [Connecter] that sees the backend's response to the handshake. The arguments are valid only
// during the call.
type HandshakeObserver interface {
	// HandshakeAccepted comes before Connected.
	HandshakeAccepted(r *http1.Response, protocol string)
	// HandshakeRejected gets any response but a 101, with the body so far. Unless the body has ended, it reports whether
	// it waits for more. Closed follows.
	HandshakeRejected(r *http1.Response, body []byte, ended bool) (waits bool)
	// IsQueued reports whether the handshake awaits its turn at a busy backend. The default timeout does not end that wait.
	IsQueued() bool
}
