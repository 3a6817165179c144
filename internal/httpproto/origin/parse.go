package origin

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// maxOrigin bounds an origin: a DNS name has 255 bytes at most.
const maxOrigin = 320

// Canonical gives an origin in the form that a [Policy] holds, "" when v is none.
func Canonical(v []byte) string {
	if o, ok := appendCanonical(nil, v); ok {
		return string(o)
	}
	return ""
}

// appendCanonical appends an origin in the form that a [Policy] holds:
// "scheme://host:port" in lower case, ws and wss written as http and https, a
// missing port added for these. ok is false for anything else: a path, user
// info, odd characters.
func appendCanonical(dst, v []byte) (_ []byte, ok bool) {
	if authority, found := bytes.CutPrefix(v, []byte("https://")); found && len(v) <= maxOrigin {
		return appendAuthority(append(dst, "https://"...), authority, "443")
	}
	scheme, authority, found := bytes.Cut(v, []byte("://"))
	if !found || len(v) > maxOrigin || len(scheme) == 0 || !alphanumeric(scheme) {
		return dst, false
	}
	start := len(dst)
	dst = append(http1.AppendLower(dst, scheme), "://"...)
	switch string(dst[start:]) {
	case "ws://":
		dst = append(dst[:start], "http://"...)
	case "wss://":
		dst = append(dst[:start], "https://"...)
	}
	port := ""
	switch string(dst[start:]) {
	case "http://":
		port = "80"
	case "https://":
		port = "443"
	}
	return appendAuthority(dst, authority, port)
}

// appendAuthority appends "host:port" as [http1.AppendAuthority] does; defaultPort may be "".
func appendAuthority(dst, v []byte, defaultPort string) (_ []byte, ok bool) {
	host, port := v, []byte(nil)
	if i := bytes.LastIndexByte(v, ':'); i >= 0 && i > bytes.IndexByte(v, ']') {
		host, port = v[:i], v[i+1:]
		if !validPort(port) {
			return dst, false
		}
	}
	if !validHost(host) {
		return dst, false
	}
	dst = http1.AppendAuthority(dst, host)
	if port == nil && defaultPort == "" {
		return dst, true
	}
	dst = append(dst, ':')
	if port == nil {
		return append(dst, defaultPort...), true
	}
	return append(dst, port...), true
}

func validPort(p []byte) bool {
	n, ok := http1.Decimal(p)
	return ok && p[0] != '0' && n <= 65535
}

func validHost(h []byte) bool {
	if len(h) > 2 && h[0] == '[' && h[len(h)-1] == ']' {
		for _, c := range h[1 : len(h)-1] {
			if !(c == ':' || c == '.' || http1.Unhex(c) < 16) {
				return false
			}
		}
		return true
	}
	for _, c := range h {
		if c != '-' && c != '.' && c != '_' && !isAlphanumeric(c) {
			return false
		}
	}
	return len(h) > 0 && string(h) != "." && !bytes.HasSuffix(h, []byte(".."))
}

func alphanumeric(b []byte) bool {
	for _, c := range b {
		if !isAlphanumeric(c) && c != '+' && c != '-' && c != '.' {
			return false
		}
	}
	return true
}

func isAlphanumeric(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}
