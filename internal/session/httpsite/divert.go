package httpsite

import (
	"errors"
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// A Proxy is a [Visitor] that passes bodies on unchanged. Its response body can outlive its request.
type Proxy interface {
	Visitor
	// SpliceContent splices up to n bytes of the request body from the socket fd to the backend. If it moves any, Content
	// is then called without those bytes.
	SpliceContent(fd, n int) (moved int)
	// Divert sends the response body to another visit, without any framing. It is called during [Visit].Respond.
	Divert(to Visit)
}

// Responded has those methods of a [Visit] that do nothing once the request is complete and the response has begun.
// A type that embeds it adds Worker, Write, Over, End and Cut.
type Responded struct{}

// Request implements [Visit], as the following methods do.
func (Responded) Request() *session.Request                               { return nil }
func (Responded) RemoteAddr() netip.AddrPort                              { return netip.AddrPort{} }
func (Responded) LocalAddr() netip.AddrPort                               { return netip.AddrPort{} }
func (Responded) Reply() *http1.Reply                                     { return new(http1.Reply) }
func (Responded) Answer()                                                 {}
func (Responded) Inform(int, []byte, []http1.Field)                       {}
func (Responded) Duplex()                                                 {}
func (Responded) Stream(int64)                                            {}
func (Responded) Respond(int, []byte, []http1.Field, bool)                {}
func (Responded) Switch([]byte, []http1.Field, session.Transport, []byte) {}
func (Responded) SendFile(int, int64, int) (int, error)                   { return 0, errors.ErrUnsupported }
func (Responded) SpliceFrom(int, int) int                                 { return 0 }
func (Responded) CloseWrite()                                             {}
func (Responded) IsYielding() bool                                        { return false }
func (Responded) Room() int                                               { return 0 }
func (Responded) Pause()                                                  {}
func (Responded) Resume()                                                 {}
func (Responded) CheckReset() bool                                        { return false }
func (Responded) SetVisitor(Visitor)                                      {}
func (Responded) Retry() bool                                             { return false }
func (Responded) IsRetry() bool                                           { return false }
func (Responded) Attach(Companion)                                        {}
func (Responded) Attached() Companion                                     { return nil }
