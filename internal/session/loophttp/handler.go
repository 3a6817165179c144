package loophttp

import (
	"net/netip"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A Handler serves plain HTTP requests on the event loops, for a service such as a proxy or a directory. Each accept
// URI has its own Handler.
type Handler interface {
	// Serve starts serving a request. It returns nil if the request's Reply already holds the complete response.
	Serve(rc RequestContext) RequestHandler
}

// A RequestHandler is the handler of one HTTP request in progress. It receives the client's events, such as body data
// or a disconnect.
type RequestHandler interface {
	// Body delivers the next bytes of the request body, in the client's transfer encoding. p is valid only during the
	// call. whole marks the end of the body, and p may then be empty.
	Body(p []byte, whole bool)
	// Drained is called when the client has caught up with the response, so that [RequestContext].Congested is false
	// again.
	Drained()
	// Disconnected is called when the client has disconnected or is being disconnected. The request must not be used
	// afterwards.
	Disconnected()
	// Abandoned is called if the request ends prematurely, before Disconnected is called and the access log is written.
	// sess is the request's session, or nil for a subrequest.
	Abandoned(sess session.Session)
	// OutlastsHalfClose reports whether the response may go on indefinitely after the client has half-closed its
	// connection. If not, the client counts as disconnected when its FIN arrives long after the request, or when the
	// response makes no progress for 5 s after an early FIN.
	OutlastsHalfClose() bool
	// HalfClosed is called when the client has half-closed its connection after the request.
	HalfClosed()
	// IsWaiting reports whether the request has yet to reach a backend.
	IsWaiting() bool
	// Outcomes returns the recorder that tells load balancers whether upgraded connections start successfully, or nil.
	Outcomes() *outcomes.Recorder
}

// A Requester provides an HTTP request and receives its response. It is either a client's [RequestContext] or a
// subrequest of the gateway. Its methods must be called on the loop.
//
// A handler calls Respond once, then Write, and End after the last byte. It must not use the requester after End, Cut,
// [RequestHandler.Disconnected] or a successful Retry. A handler may end the request from within a callback, even
// [Handler.Serve]; the end takes effect when the callback returns.
type Requester interface {
	// Request returns the client's request, which is valid until [Handler.Serve] returns.
	Request() *session.Request
	Worker() *session.Worker
	RemoteAddr() netip.AddrPort
	// Connection returns the client's connection. It may be called only while RemoteAddr returns a valid address.
	Connection() session.Transport
	// LocalAddr returns the address to which the client connected, or the zero value if it is unknown.
	LocalAddr() netip.AddrPort

	// Respond forwards the status line and header of a backend's response. unframed means that the body has neither a
	// length nor chunks, and ends with the connection. fields must not include connection headers, and Respond may
	// modify them.
	Respond(status int, reason []byte, fields []http1.Field, unframed bool)
	// Write sends bytes of the response body, which must be in the transfer encoding that the header has announced.
	Write(p []byte)
	// End completes the response.
	End()
	// Cut aborts a missing or incomplete response, in a way that lets the client detect the failure.
	Cut()

	// SetRequestHandler replaces the request handler that receives the request's further events.
	SetRequestHandler(h RequestHandler)
	// Retry serves the request again. It reports false if part of the response has been sent, if the request has been
	// retried twice, or if it must not reach a backend more than once.
	Retry() bool
	// IsRetry reports whether the request is being served again.
	IsRetry() bool

	// Attach ties the resource c to the client's connection, so that both are closed together. It replaces any resource
	// attached earlier. Attached returns the current resource.
	Attach(c Companion)
	Attached() Companion
}

// OriginOf returns the client address under which the outcome of r is recorded. Clients that another member relays
// without vouching for their address all count as one client.
func OriginOf(r Requester) outcomes.Client {
	return func() netip.Addr {
		if addr := r.RemoteAddr().Addr(); addr.IsValid() && !r.Connection().Peer().IsUnvouchedRelay() {
			return addr
		}
		return netip.Addr{}
	}
}

// A RequestContext is one HTTP request of a connected client, together with its response writer. It extends [Requester]
// with a request body, backpressure, interim responses and upgrades. Stream may be called instead of Respond, and
// SendReply completes the request as End does.
type RequestContext interface {
	Requester
	// Reply returns a response for the handler to fill in. The response is sent by SendReply or when [Handler.Serve]
	// returns, and is valid until then.
	Reply() *http1.Reply
	SendReply()

	// Inform sends an interim response, such as 103.
	Inform(status int, reason []byte, fields []http1.Field)
	// Duplex declares, before Respond, that the handler will read the whole request body before it calls End. Otherwise
	// a response that begins before the body has ended closes the connection.
	Duplex()
	// Stream sends the status line and header of Reply. The body of length bytes follows through Write or SendFile. If
	// length is negative, the server chooses the framing.
	Stream(length int64)
	// Switch responds with 101, and then relays bytes between the client and server, a backend connection that it takes
	// ownership of. first holds the bytes already read from server. The handler's only further event is Disconnected.
	Switch(reason []byte, fields []http1.Field, server session.Transport, first []byte)
	// SendFile sends n bytes of the response body from a file, as [session.Transport].SendFile does. It is unsupported
	// if the server has to frame or change the body.
	SendFile(fd int, offset int64, n int) (sent int, err error)
	// SpliceFrom splices up to n bytes of the response body from the socket fd. It moves nothing if the body has to be
	// framed, changed or rate-limited.
	SpliceFrom(fd, n int) (moved int)
	// CloseWrite half-closes the client's connection after a close-delimited response. The client may keep sending.
	CloseWrite()
	// Congested reports whether the handler should stop writing until [RequestHandler.Drained] is called, as when the
	// client reads slowly.
	Congested() bool
	// IsWaitingForCompressor reports whether writing is held up by response compression, which yields to the loop's
	// other connections, rather than by a slow client.
	IsWaitingForCompressor() bool
	// Room returns how many bytes should be written now at most: 0 under backpressure, and few if the response is
	// rate-limited or the HTTP/2 connection is congested.
	Room() int
	// Pause stops the delivery of the request body, and Resume continues it.
	Pause()
	Resume()
	// CheckReset reports whether the client has reset its connection, which goes unnoticed while reading is paused. If
	// so, [RequestHandler.Disconnected] is called afterwards.
	CheckReset() bool
}

// A Companion is a resource that belongs to one client connection, and is closed with it.
type Companion interface{ Close() }

// NopRequestHandler is an HTTP request handler that ignores all events. Other handlers embed it for its default
// methods.
type NopRequestHandler struct{}

// Body discards bytes of the request body.
func (NopRequestHandler) Body([]byte, bool) {}

// Drained ignores that the client's send queue has room again.
func (NopRequestHandler) Drained() {}

// Disconnected ignores that the client has disconnected.
func (NopRequestHandler) Disconnected() {}

// Abandoned ignores that the request has ended prematurely.
func (NopRequestHandler) Abandoned(session.Session) {}

// IsWaiting reports false: the request is not waiting for a backend.
func (NopRequestHandler) IsWaiting() bool { return false }

// Outcomes returns nil: the success of upgrades is not recorded for load balancers.
func (NopRequestHandler) Outcomes() *outcomes.Recorder { return nil }

// HalfClosed ignores the client's FIN.
func (NopRequestHandler) HalfClosed() {}

// OutlastsHalfClose reports false: a client that has sent a FIN may be treated as disconnected.
func (NopRequestHandler) OutlastsHalfClose() bool { return false }
