package httpproxy

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// appendVia appends the header line by which the handler recognizes a request that has looped.
func (h *Handler) appendVia(dst []byte) []byte {
	if h.o.NoVia {
		return dst
	}
	return append(append(append(dst, "Via: 1.1 "...), h.via...), "\r\n"...)
}

// appendSource appends the header lines that carry the client's IP address and the stripped path prefix.
func (c *connection) appendSource(dst []byte) []byte {
	return c.h.o.Request.AppendSourceLines(dst, headers.Source{Addr: c.requester.RemoteAddr().Addr(), Prefix: c.backend.strippedPrefix(&c.handler.accept)})
}

// replacePrefixHeader corrects the prefix header in head after the request r was retargeted to another backend.
func (c *connection) replacePrefixHeader(head []byte, r *http1.Request) []byte {
	name, prefix := c.backend.prefixHeader, c.backend.strippedPrefix(&c.handler.accept)
	written, _ := r.Header(name)
	if name == "" || string(written) == prefix {
		return head
	}
	head = bytes.Replace(head, headers.AppendLine([]byte("\r\n"), name, written), []byte("\r\n"), 1)
	if prefix == "" {
		return head
	}
	return append(headers.AppendLine(bytes.TrimSuffix(head, []byte("\r\n")), name, prefix), "\r\n"...)
}

// protocolsWithoutToken returns the subprotocols to offer to the backend, and whether the client's list also held a
// login token.
func (s *acceptHandler) protocolsWithoutToken(r *http1.Request) (protocols []byte, hasToken bool) {
	if s.h.o.TokenMarker == "" {
		return nil, false
	}
	protocols, _, hasToken = headers.CutToken(headers.Offered(r), s.h.o.TokenMarker)
	return protocols, hasToken
}

// editResponse applies Options.Response to the header fields of r. If the client sent a login token as a subprotocol
// and the backend selected none, it selects the token's marker, because browsers fail a handshake without a
// subprotocol.
func (c *connection) editResponse(r *http1.Response, fields []http1.Field) []http1.Field {
	o := &c.h.o
	if r.Status < 200 && r.Status != 101 {
		return o.Response.Filter(fields)
	}
	if r.Status == 101 && c.req.hasToken && o.TokenMarker != "" && r.Count(headers.Protocol) == 0 {
		fields = append(fields, http1.Field{Name: []byte(headers.Protocol), Value: []byte(o.TokenMarker)})
	}
	return o.Response.Apply(fields, headers.Login{})
}
