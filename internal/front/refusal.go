package front

import (
	"errors"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
)

// A Reason says why a client was turned away.
type Reason uint8

// The reasons.
const (
	NothingBound  Reason = iota // no service accepts the host and path
	PathBeyond                  // a WebSocket for a path below that of the service
	Withdrawn                   // the service is not offered while its back end is gone
	OriginRefused               // the page that the client runs in may not use the service
	LoginRefused                // the credentials are not good enough
	LoginPutOff                 // the login server is away, or too many logins have failed
	NoSubprotocol               // the client offers none that the service speaks
	BadRequest                  // the request breaks the rules of its protocol
	Draining                    // the member is being stopped
	NoRoom                      // the member holds as many connections as it may
	NoTLS                       // the TLS handshake failed
	BadVersion                  // the client speaks another version of the WebSocket protocol
	Late                        // the request did not come in time
	NoTarget                    // the balancer has no member for the client
	NotUpgraded                 // plain HTTP for a WebSocket service
	NetworkDenied               // the client's address may not use the service
	AtClientLimit               // the client has too many connections, or makes too many
	NumReasons
)

// status is that of the answer, 0 when there is none.
func (r Reason) status() int {
	switch r {
	case NothingBound, PathBeyond, NoSubprotocol:
		return 404
	case OriginRefused, NetworkDenied:
		return 403
	case LoginRefused:
		return 401
	case Withdrawn, LoginPutOff, Draining, NoRoom:
		return 503
	case BadRequest:
		return 400
	case NotUpgraded:
		return 426
	case AtClientLimit:
		return 429
	}
	return 0
}

// A Client knows its address.
type Client interface{ RemoteAddr() netip.AddrPort }

// A Refusal is a client that was turned away. It and its slices are valid until
// the call that gets it returns.
type Refusal struct {
	Reason Reason
	Route  *Route // nil when none was found
	Client Client
	Host   []byte // that the client asked for
	Path   []byte
	Origin []byte  // nil for none
	Method []byte  // that an allowed origin may not use; nil for other refusals
	Err    error   // what is wrong with a bad request
	Status int     // of the answer; 0 for that which goes with the reason
	User   string  // who has logged in; "" for nobody
	Denial *Denial // of a refused login; nil for other reasons

	Option     clientlimit.Option // that refuses the client; None for other reasons
	Unanswered bool               // the client speaks no HTTP, and is closed

	// For the response.
	response   *http1.StatusError // nil if the reason decides on it
	subrequest *subrequest        // has the response, if an authentication server has refused
	retryAfter time.Duration      // 0 if it is not known
	challenge  string             // the WWW-Authenticate value,
	answerable bool               // if the client can answer that
	quiet      bool               // the operator is not told
}

// Answer is the status that the client gets, 0 for none.
func (f *Refusal) Answer() int {
	var e *http1.StatusError
	switch {
	case f.Unanswered:
		return 0
	case f.Status != 0:
		return f.Status
	case errors.As(f.Err, &e):
		return e.Status
	}
	return f.Reason.status()
}

// Challenge returns the WWW-Authenticate value of a refused login, and whether the client may try again.
func (f *Refusal) Challenge() (value string, ok bool) { return f.challenge, f.answerable }

// refused tells the gateway why a client is turned away. req is nil if no request has been understood.
func (x *exchange) refused(why Reason, route *Route, req *request, err error) {
	x.w.tell(Refusal{Reason: why, Route: route, Client: x.t, Err: err}, req)
}

func (w *Worker) tell(f Refusal, req *request) {
	if w.options.Refused == nil {
		return
	}
	if req != nil && req.target != nil {
		f.Host, f.Path = req.target.Authority, req.target.Path
		if f.Origin == nil {
			f.Origin = req.target.Origin
		}
	}
	w.options.Refused(&f)
}
