package http1

import "bytes"

// HasConnectionAuth reports whether a header with one of these names uses an authentication scheme that authenticates
// the connection rather than the request, such as NTLM or Negotiate (RFC 4559 §6).
func (h *fields) HasConnectionAuth(names ...string) (found bool) {
	for _, name := range names {
		h.Each(name, func(value []byte) bool {
			found = found || hasConnectionScheme(value)
			return !found
		})
	}
	return found
}

// HeadHasConnectionAuth is like HasConnectionAuth, for the credentials in the unparsed request head at the front of p.
// Its lines must end with CRLF.
func HeadHasConnectionAuth(p []byte) bool {
	for {
		end := bytes.IndexByte(p, '\n')
		if p = p[end+1:]; end < 0 || len(p) == 0 || p[0] == '\r' {
			return false
		}
		if first := p[0] | 0x20; (first == 'a' || first == 'p') && isConnectionAuth(p) {
			return true
		}
	}
}

// isConnectionAuth reports whether the header line at the front of p holds credentials that authenticate the
// connection.
func isConnectionAuth(p []byte) bool {
	for _, name := range [...]string{"Authorization", "Proxy-Authorization"} {
		if n := len(name); n < len(p) && p[n] == ':' && EqualFold(p[:n], name) {
			value, _, _ := bytes.Cut(p[n+1:], []byte{'\n'})
			return hasConnectionScheme(bytes.TrimSpace(value))
		}
	}
	return false
}

func hasConnectionScheme(value []byte) bool {
	if blank := bytes.IndexAny(value, " \t"); blank >= 0 {
		value = value[:blank]
	}
	return IsOneOf(value, "NTLM", "Negotiate", "Kerberos")
}
