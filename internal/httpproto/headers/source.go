package headers

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// RelayedClient is the field in which a member that relays a request identifies the client to the other member.
const RelayedClient = "Kz-Relayed-Client"

// A Source is where a request comes from, for the fields [Edit].ClientIP and [Edit].Prefix. Its slice is borrowed.
type Source struct {
	Addr     netip.Addr    // the client's address; unspecified for a pipe:// client
	Prefix   string        // see [StrippedPrefix]
	Received []http1.Field // the fields of the request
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

// IsSource reports whether name is one of the two configured header names that carry the client's address (e.ClientIP)
// and the path prefix (e.Prefix).
func (e *Edit) IsSource(name []byte) bool { return Alike(name, e.ClientIP) || Alike(name, e.Prefix) }

// TrustsSender reports whether the sender of s may set the fields e.ClientIP and e.Prefix itself.
func (e *Edit) TrustsSender(s Source) bool {
	if e == nil || !e.KeepPrivate || !isPrivate(s.Addr) {
		return false
	}
	if _, relayed := http1.Find(s.Received, RelayedClient); !relayed {
		return true
	}
	// Without a cluster key, s.Addr is the address of the relaying member, so check the client's address as well.
	value, _ := http1.Find(s.Received, ForwardedFor)
	client, _ := netip.ParseAddr(string(value))
	return isPrivate(client)
}

// KeepsPrefix reports whether the backend gets the sender's prefix instead of s.Prefix.
func (e *Edit) KeepsPrefix(s Source) bool { return e.TrustsSender(s) && s.has(e.Prefix) }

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
	case e.TrustsSender(s) && s.has(name):
		list := (&Client{Received: s.Received}).appendReceived(dst, name)
		return list[:max(len(list)-len(separator), len(dst))]
	case name == e.Prefix:
		return append(dst, s.Prefix...)
	case addr.IsValid() && !addr.IsUnspecified():
		return addr.AppendTo(dst)
	}
	return dst
}

func (s Source) has(name string) bool {
	return slices.ContainsFunc(s.Received, func(f http1.Field) bool { return http1.EqualFold(f.Name, name) })
}

// sharedSpace is the shared address space of RFC 6598, where Tailscale and many Kubernetes clusters have their proxies.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// isPrivate reports whether a is a loopback address, or one that the internet does not route.
func isPrivate(a netip.Addr) bool {
	a = bare(a)
	return a.IsLoopback() || a.IsPrivate() || sharedSpace.Contains(a)
}
