package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// An HTTP2Stream exchanges request and response headers as parsed fields, which saves converting them to and from
// HTTP/1.1 text. h2server.Stream implements it.
type HTTP2Stream interface {
	LinesOf(head []byte) []http1.Line
	WriteHead(status int, fields []http1.Field) bool
}

// streamOf returns the HTTP/2 stream that x runs on, or nil if headers have to be read and written as text.
func streamOf(x *exchange) HTTP2Stream {
	if x.port == nil || x.port.StreamOf == nil {
		return nil
	}
	return x.port.StreamOf(x.t)
}

// switchToHTTP2 hands the connection to the port's HTTP/2 server if p, its first bytes, start with the client preface
// (prior knowledge, RFC 9113 §3.3). It reports whether it did. The preface is invalid HTTP/1.1, so this is called only
// after a parse error, and costs other connections nothing.
func (x *exchange) switchToHTTP2(p []byte) bool {
	n := min(len(p), len(http2.Preface))
	if x.port.OpenHTTP2 == nil || x.state != stateNew || !bytes.Equal(p[:n], []byte(http2.Preface[:n])) {
		return false
	}
	h := x.port.OpenHTTP2(x.t)
	x.t.SetHandler(h)
	h.Data(p)
	x.recycle() // Recycle last, because p may point into a buffer of x.
	return true
}

// ResetStream forwards a gRPC backend's RST_STREAM code to an HTTP/2 client, and reports whether it could. The caller
// still has to abort the response with Cut.
func (rc *requestContext) ResetStream(code uint32) bool { return rc.x.t.ResetStream(code) }
