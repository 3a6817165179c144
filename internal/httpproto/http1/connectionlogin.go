package http1

import "bytes"

// LogsInConnection reports whether one of a message's header lines with these names is about a login of the
// connection that it comes by, and not of a request (RFC 4559 §6).
func (h *fields) LogsInConnection(names ...string) (found bool) {
	for _, name := range names {
		h.Each(name, func(value []byte) bool {
			found = found || hasConnectionScheme(value)
			return !found
		})
	}
	return found
}

// HeadLogsInConnection is LogsInConnection for the credentials in the request head at the front of p, whose lines end with CRLF.
func HeadLogsInConnection(p []byte) bool {
	for line := range bytes.Lines(p) {
		switch line[0] {
		case '\r':
			return false
		case 'A', 'a', 'P', 'p':
			if (HasPrefix(line, "Authorization:") || HasPrefix(line, "Proxy-Authorization:")) && hasConnectionScheme(fieldValue(line)) {
				return true
			}
		}
	}
	return false
}

func fieldValue(line []byte) []byte { return bytes.TrimSpace(line[bytes.IndexByte(line, ':')+1:]) }

func hasConnectionScheme(value []byte) bool {
	if blank := bytes.IndexAny(value, " \t"); blank >= 0 {
		value = value[:blank]
	}
	return IsOneOf(value, "NTLM", "Negotiate", "Kerberos")
}
