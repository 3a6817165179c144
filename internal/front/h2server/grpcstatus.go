package h2server

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// A gRPC client expects every call to end with a grpc-status. With [Options.GRPC], the two other ways in which a
// handler can end a call are translated here, so that no handler has to know gRPC: an HTTP error, and an incomplete
// response.

// A grpcCode is the value of grpc-status.
type grpcCode int

const (
	grpcUnknown           grpcCode = 2
	grpcPermissionDenied  grpcCode = 7
	grpcResourceExhausted grpcCode = 8
	grpcUnimplemented     grpcCode = 12
	grpcInternal          grpcCode = 13
	grpcUnavailable       grpcCode = 14
	grpcUnauthenticated   grpcCode = 16
)

// grpcCodeOf follows gRPC's "HTTP to gRPC Status Code Mapping". It also maps some statuses with an obvious equivalent
// that the mapping leaves as UNKNOWN.
func grpcCodeOf(status int) grpcCode {
	switch status {
	case http.StatusBadRequest, http.StatusInternalServerError:
		return grpcInternal
	case http.StatusUnauthorized, http.StatusFound, http.StatusSeeOther: // the redirects lead to a login page
		return grpcUnauthenticated
	case http.StatusForbidden:
		return grpcPermissionDenied
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented:
		return grpcUnimplemented
	case http.StatusRequestEntityTooLarge, http.StatusRequestURITooLong, http.StatusRequestHeaderFieldsTooLarge:
		return grpcResourceExhausted
	case http.StatusMisdirectedRequest, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return grpcUnavailable
	}
	return grpcUnknown
}

// isGRPCRequest reports whether head, as [http2.Request] writes it, is that of a gRPC call. gRPC-Web is not: it
// carries its status in the body, and its clients understand HTTP errors.
func isGRPCRequest(head []byte) bool {
	_, rest, found := bytes.Cut(head, []byte("\nContent-Type: application/grpc"))
	return found && len(rest) > 0 && bytes.IndexByte([]byte("\r+;"), rest[0]) >= 0
}

// translateError sends the HTTP error response r as a gRPC status and drops its body. It reports false, and sends
// nothing, if r is not an error or already has a grpc-status.
func (s *Stream) translateError(r *http1.Response) bool {
	if r.Status <= http.StatusOK {
		return false
	}
	if _, has := http1.Find(r.Headers(), "grpc-status"); has {
		return false
	}
	lines := appendGRPCStatus(nil, grpcCodeOf(r.Status), s.errorMessage(r.Status))
	for _, f := range r.Headers() {
		if len(f.Name) < len("Content-") || !http1.EqualFold(f.Name[:len("Content-")], "Content-") {
			lines = fmt.Appendf(lines, "%s: %s\n", f.Name, f.Value)
		}
	}
	after, _ := http1.Find(r.Headers(), "Retry-After")
	if seconds, err := strconv.ParseUint(string(after), 10, 16); err == nil {
		lines = fmt.Appendf(lines, "grpc-retry-pushback-ms: %d\n", seconds*1000)
	}
	if !s.isInBody {
		s.c.pacer.refund()
	}
	s.sendTrailersOnly(lines)
	return true
}

// errorMessage returns the grpc-message for an HTTP error. For a 404 it adds a hint if :authority has no port, because
// gRPC clients drop the port when the TLS server name is overridden, and then match no route. Without the hint, users
// would look for a missing method.
func (s *Stream) errorMessage(status int) string {
	message := fmt.Sprintf("gateway: %d %s", status, http.StatusText(status))
	if status == http.StatusNotFound && s.lacksPort && s.LocalAddr().Port() != 80 && s.LocalAddr().Port() != 443 {
		message += "; the call's :authority has no port: if the accept URI has one, add it to the client's authority or ssl_target_name_override"
	}
	return message
}

// endInterruptedCall completes a gRPC response that the handler has abandoned. It sends UNAVAILABLE after the queued
// messages. Unlike a stream reset, that status tells the client that it may retry.
func (s *Stream) endInterruptedCall() {
	if !s.isGRPC || !s.isOpen() || s.response > responseStreaming {
		return
	}
	lines := appendGRPCStatus(nil, grpcUnavailable, "gateway: the call was interrupted")
	if s.response == responseAwaited {
		s.sendTrailersOnly(lines)
		return
	}
	s.trailerBlock = http2.AppendTrailers(nil, lines)
	s.sendBody(nil, true)
}

// sendTrailersOnly sends a whole gRPC response in one header block.
func (s *Stream) sendTrailersOnly(lines []byte) {
	out, start := http2.BeginBlock(s.c.buffer(), &s.c.noTable)
	out = http2.AppendResponse(out, &http1.Response{Status: http.StatusOK})
	out = http2.AppendTrailers(http2.AppendTrailers(out, []byte("content-type: application/grpc")), lines)
	s.c.wrote(http2.FinishBlock(out, start, s.id, true))
	s.onResponseSent()
}

// appendGRPCStatus appends the fields of a status. message must be ASCII without a percent sign.
func appendGRPCStatus(lines []byte, code grpcCode, message string) []byte {
	return fmt.Appendf(lines, "grpc-status: %d\ngrpc-message: %s\n", code, message)
}
