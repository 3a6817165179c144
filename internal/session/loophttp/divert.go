package loophttp

import (
	"errors"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A Proxy is a request handler that forwards bodies unchanged, so that they can be spliced or sent to another
// recipient.
type Proxy interface {
	RequestHandler
	// SpliceBody splices up to n bytes of the request body from the socket fd to the backend. If it moves any, Body is
	// then called without those bytes.
	SpliceBody(fd, n int) (moved int)
	// Divert sends the response body, without any framing, to the given recipient instead of the original one. It is
	// called during [RequestContext].Respond.
	Divert(to RequestContext)
}

// Responded provides no-op [RequestContext] methods for a type that only receives a response body, after the header has
// been sent. A type that embeds it must add the methods Worker, Write, Congested, End and Cut.
type Responded struct{}

// Request returns nil, because the request is no longer available.
func (Responded) Request() *session.Request { return nil }

// RemoteAddr returns the zero address.
func (Responded) RemoteAddr() netip.AddrPort { return netip.AddrPort{} }

// Connection returns nil.
func (Responded) Connection() session.Transport { return nil }

// LocalAddr returns the zero address.
func (Responded) LocalAddr() netip.AddrPort { return netip.AddrPort{} }

// Reply returns an empty response, which is never sent.
func (Responded) Reply() *http1.Reply { return new(http1.Reply) }

// SendReply does nothing, because the response has already begun.
func (Responded) SendReply() {}

// Inform discards an interim (1xx) response.
func (Responded) Inform(int, []byte, []http1.Field) {}

// Duplex does nothing, because no request body is left to read while responding.
func (Responded) Duplex() {}

// Stream does nothing, because the response header has already been sent.
func (Responded) Stream(int64) {}

// Respond does nothing, because the response header has already been sent.
func (Responded) Respond(int, []byte, []http1.Field, bool) {}

// Switch does nothing, because it is too late for 101 Switching Protocols.
func (Responded) Switch([]byte, []http1.Field, session.Transport, []byte) {}

// SendFile returns [errors.ErrUnsupported], so the caller has to use Write.
func (Responded) SendFile(int, int64, int) (int, error) { return 0, errors.ErrUnsupported }

// SpliceFrom moves no bytes and returns 0, so the caller has to use Write.
func (Responded) SpliceFrom(int, int) int { return 0 }

// CloseWrite does nothing, because there is no connection to half-close.
func (Responded) CloseWrite() {}

// IsWaitingForCompressor reports false: writes are never deferred to let other connections run.
func (Responded) IsWaitingForCompressor() bool { return false }

// Room returns 0 as the number of bytes that should be written now.
func (Responded) Room() int { return 0 }

// Pause does nothing, because no request body is left to read.
func (Responded) Pause() {}

// Resume does nothing, because no request body is left to read.
func (Responded) Resume() {}

// CheckReset reports false, because there is no client connection that could be reset.
func (Responded) CheckReset() bool { return false }

// SetRequestHandler ignores the new request handler.
func (Responded) SetRequestHandler(RequestHandler) {}

// Retry reports false, because a request cannot be repeated once its response has begun.
func (Responded) Retry() bool { return false }

// IsRetry reports false: the request is not being served a second time.
func (Responded) IsRetry() bool { return false }

// Attach does nothing, because there is no client connection to tie a resource to.
func (Responded) Attach(Companion) {}

// Attached returns nil, because no resource is tied to a client connection.
func (Responded) Attached() Companion { return nil }
