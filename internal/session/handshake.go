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
