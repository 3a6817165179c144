package session

import (
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// An Asker is a [Service] that may have its back end answer the request of a client which wants
// a conversation.
type Asker interface {
	Service
	// Ask passes r on. then gets the answer on the loop of w, after Ask has returned, unless
	// leave is called before: the client has gone, or does not get the conversation after all.
	Ask(w *Worker, r *Request, then func(*Answer)) (leave func())
}

// Proto is what X-Forwarded-Proto says of a client that speaks TLS, or does not.
func Proto(secure bool) string {
	if secure {
		return "https"
	}
	return "http"
}

// An Answer is what a back end says to a [Request].
type Answer struct {
	Status   int           // 101 begins the conversation
	Reason   string        // of the status
	Fields   []http1.Field // header lines for the client
	Body     []byte
	Protocol string     // that the back end has chosen
	Begun    any        // for [Request].Begun
	Backend  BackendUse // for the access log
}

// A Hearer is a [Connecter] that wants to know how a back end has answered the handshake. What it is
// given is lent.
type Hearer interface {
	// Agreed comes before Connected.
	Agreed(r *http1.Response, protocol string)
	// Refused gives any answer but a 101, and what has come of its content. ended says that no more
	// of that will; else Refused reports whether it waits for more. Closed follows.
	Refused(r *http1.Response, content []byte, ended bool) (waits bool)
}
