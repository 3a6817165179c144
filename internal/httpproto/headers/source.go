package headers

import (
	"net/netip"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// RelayedClient is the field in which a member that relays a request identifies the client to the other member.
const RelayedClient = "Kz-Relayed-Client"

// Resume is the field in which a backend gives the gateway a token for the client's next backend. No client may send it.
const Resume = "Kz-Resume"

// A Source is where a request comes from, for the fields [Edit].ClientIP and [Edit].Prefix.
type Source struct {
	Addr   netip.Addr // the client's address; unspecified for a pipe:// client
	Prefix string     // see [StrippedPrefix]
}

// StrippedPrefix returns the prefix that a backend must add to its own paths to get the paths that clients use, given
// the paths of the accept and connect URIs. It has no trailing slash, and is "" if the paths are equal or no prefix
// makes them so.
func StrippedPrefix(accept, connect string) string {
	prefix, ok := strings.CutSuffix(strings.TrimSuffix(accept, "/"), strings.TrimSuffix(connect, "/"))
	if !ok {
		return ""
	}
	return prefix
}

// NeedsSource reports whether e adds fields that depend on a [Source].
func (e *Edit) NeedsSource() bool { return e != nil && (e.ClientIP != "" || e.Prefix != "") }

// AppendSourceLines appends the fields for s to a request head.
func (e *Edit) AppendSourceLines(dst []byte, s Source) []byte {
	if !e.NeedsSource() {
		return dst
	}
	for _, name := range [...]string{e.ClientIP, e.Prefix} {
		line := append(append(dst, name...), ": "...)
		if full := e.appendSourceValue(line, name, s); len(full) > len(line) {
			dst = append(full, "\r\n"...)
		} else {
			dst = full[:len(dst)] // drop the line but keep the grown buffer, to avoid an allocation per request
		}
	}
	return dst
}

// SourceFields returns the fields for s. They share no memory with s.
func (e *Edit) SourceFields(s Source) (fields []http1.Field) {
	if !e.NeedsSource() {
		return nil
	}
	for _, name := range [...]string{e.ClientIP, e.Prefix} {
		if value := e.appendSourceValue(nil, name, s); len(value) > 0 {
			fields = append(fields, http1.Field{Name: []byte(name), Value: value})
		}
	}
	return fields
}

// appendSourceValue appends the value of the field name for s, or nothing if the field is to be omitted.
func (e *Edit) appendSourceValue(dst []byte, name string, s Source) []byte {
	switch addr := bare(s.Addr); {
	case name == "":
	case name == e.Prefix:
		return append(dst, s.Prefix...)
	case addr.IsValid() && !addr.IsUnspecified():
		return addr.AppendTo(dst)
	}
	return dst
}
