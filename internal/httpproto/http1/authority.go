package http1

import (
	"bytes"
	"net/netip"
)

// AppendAuthority appends a host[:port] as accept URIs have it: in lower case, without the dot
// that may end a name, and an IPv6 address in its shortest form. It allocates for some of these.
func AppendAuthority(dst, a []byte) []byte {
	if plainAuthority(a) {
		return append(dst, a...)
	}
	host, port := a, []byte(nil)
	if i := bytes.LastIndexByte(a, ':'); i > bytes.IndexByte(a, ']') {
		host, port = a[:i], a[i:]
	}
	if n := len(host); n > 2 && host[0] == '[' && host[n-1] == ']' {
		if ip, err := netip.ParseAddr(string(host[1 : n-1])); err == nil && ip.Is4In6() {
			return append(ip.Unmap().AppendTo(dst), port...)
		} else if err == nil {
			return append(append(ip.AppendTo(append(dst, '[')), ']'), port...)
		}
	}
	if len(host) > 1 {
		host = bytes.TrimSuffix(host, []byte("."))
	}
	return append(AppendLower(dst, host), port...)
}

// plainAuthority reports whether [AppendAuthority] would change nothing. It says no to some
// addresses of which that is true.
func plainAuthority(a []byte) bool {
	if len(a) == 0 {
		return true
	}
	for i, c := range a {
		if 'A' <= c && c <= 'Z' || c == '.' && (i+1 == len(a) || a[i+1] == ':') {
			return false
		}
	}
	return a[0] != '[' || !bytes.HasPrefix(a, []byte("[::ffff:")) && bytes.IndexByte(a, '.') < 0 &&
		!bytes.HasPrefix(a, []byte("[0")) && !bytes.Contains(a, []byte(":0")) && bytes.Count(a, []byte(":")) < 7
}

// AppendLower appends s with its ASCII letters in lower case.
func AppendLower(dst, s []byte) []byte {
	for _, c := range s {
		dst = append(dst, lower(c))
	}
	return dst
}

// sameAuthority compares without case and with the scheme's default port.
func sameAuthority(a, b, scheme []byte) bool {
	port := ":80"
	if EqualFold(scheme, "https") || EqualFold(scheme, "wss") {
		port = ":443"
	}
	if len(scheme) > 0 {
		a, b = bytes.TrimSuffix(a, []byte(port)), bytes.TrimSuffix(b, []byte(port))
	}
	return EqualFold(a, b)
}

// IsAuthority accepts a registered name, an IPv4 address or a bracketed IPv6
// address without zone, and a port from 1 to 65535. User information, escapes
// and an empty port are refused.
func IsAuthority(a []byte) bool {
	if len(a) > 255+len(":65535") {
		return false
	}
	end := 0
	if len(a) > 0 && a[0] == '[' {
		if end = bytes.IndexByte(a, ']') + 1; end < len("[::]") || end > len("[]")+45 {
			return false
		}
		for _, c := range a[1 : end-1] {
			if Unhex(c) > 15 && c != ':' && c != '.' {
				return false
			}
		}
	} else {
		for end < len(a) && class[a[end]]&hostByte != 0 {
			end++
		}
	}
	return end > 0 && validPort(a[end:])
}

func validPort(p []byte) bool {
	if len(p) == 0 {
		return true
	}
	if p[0] != ':' || len(p) < 2 || len(p) > 6 {
		return false
	}
	port, ok := Decimal(p[1:])
	return ok && port >= 1 && port <= 65535
}
