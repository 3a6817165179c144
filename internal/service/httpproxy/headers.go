package httpproxy

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// appendEdited completes the edit of a request. dst[own:] are lines that the proxy has written, which it applies to as well.
func (s *site) appendEdited(dst []byte, own int, login headers.Login) []byte {
	edit := s.h.o.Request
	if edit == nil {
		return dst
	}
	kept := dst[:own]
	for line := range bytes.Lines(dst[own:]) {
		if name, _, _ := bytes.Cut(line, []byte{':'}); !edit.Drops(name) {
			kept = append(kept, line...)
		}
	}
	for _, f := range edit.Added(login) {
		kept = appendField(kept, f.Name, f.Value)
	}
	return kept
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
	if r.Status == 101 && c.asked.hasToken && o.TokenMarker != "" && r.Count(headers.Protocol) == 0 {
		fields = append(fields, http1.Field{Name: []byte(headers.Protocol), Value: []byte(o.TokenMarker)})
	}
	return o.Response.Apply(fields, headers.Login{})
}
