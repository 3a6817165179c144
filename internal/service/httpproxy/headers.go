package httpproxy

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// appendAdded appends the fields that Options.Request adds for login.
func (h *Handler) appendAdded(dst []byte, login headers.Login) []byte {
	for _, f := range h.o.Request.Added(login) {
		dst = appendField(dst, f.Name, f.Value)
	}
	return dst
}

// appendSource tells the backend the client IP and the stripped prefix.
func (c *connection) appendSource(dst []byte, received []http1.Field) []byte {
	edit := c.h.o.Request
	source := headers.Source{Addr: c.v.RemoteAddr().Addr(), Prefix: c.backend.strippedPrefix(&c.site.accept), Received: received}
	if edit.KeepsPrefix(source) {
		c.public = c.public[:0] // the backend's redirects to the public host have paths of the proxy in front, not ours
	}
	return edit.AppendSourceLines(dst, source)
}

// replacePrefixHeader corrects the prefix in the head that r has been parsed from, which was written for another backend.
// A prefix that kz:forwarded.keep has let pass stays.
func (c *connection) replacePrefixHeader(head []byte, r *http1.Request, from *backend) []byte {
	name, prefix := c.backend.prefixHeader, c.backend.strippedPrefix(&c.site.accept)
	written, _ := r.Header(name)
	if name == "" || string(written) == prefix || string(written) != from.strippedPrefix(&c.site.accept) {
		return head
	}
	head = bytes.Replace(head, appendField([]byte("\r\n"), name, written), []byte("\r\n"), 1)
	if prefix == "" {
		return head
	}
	return append(appendField(bytes.TrimSuffix(head, []byte("\r\n")), name, prefix), "\r\n"...)
}

// protocolsWithoutToken returns the subprotocols that are for the backend, and whether r offers a login token besides.
func (s *site) protocolsWithoutToken(r *http1.Request) (protocols []byte, hasToken bool) {
	if s.h.o.TokenMarker == "" {
		return nil, false
	}
	protocols, _, hasToken = headers.CutToken(headers.Offered(r), s.h.o.TokenMarker)
	return protocols, hasToken
}

// editResponse applies the options to the fields of r. Browsers fail a handshake that selects none of their subprotocols,
// so the token's marker stands in if the backend has selected none.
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
