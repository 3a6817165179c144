package headers

import (
	"net/netip"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// unknownNode stands for an address that a proxy does not know (RFC 7239 §6.2).
const unknownNode = "unknown"

// appendElement writes this gateway's element of Forwarded (RFC 7239 §4).
func (c *Client) appendElement(dst []byte) []byte {
	dst = appendNode(append(dst, "for="...), bare(c.Addr))
	dst = appendNode(append(dst, ";by="...), c.local())
	dst = append(append(dst, ";proto="...), c.proto()...)
	if len(c.Host) > 0 {
		dst = appendQuoted(append(dst, ";host="...), c.Host)
	}
	return dst
}

// appendNode writes an address as RFC 7239 §6 does.
func appendNode(dst []byte, a netip.Addr) []byte {
	switch {
	case !a.IsValid():
		return append(dst, unknownNode...)
	case a.Is6():
		return append(a.AppendTo(append(dst, `"[`...)), `]"`...)
	}
	return a.AppendTo(dst)
}

// appendQuoted writes a parameter value: a token, or else a quoted string.
func appendQuoted(dst, value []byte) []byte {
	if http1.IsToken(value) {
		return append(dst, value...)
	}
	dst = append(dst, '"')
	for _, c := range value {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}
