package http1

import "bytes"

// LogsInConnection reports whether one of a message's header lines with these names is about a login of the
// connection that it comes by, and not of a request (RFC 4559 §6).
func (h *fields) LogsInConnection(names ...string) (found bool) {
	for _, name := range names {
		h.Each(name, func(value []byte) bool {
			scheme, _, _ := bytes.Cut(value, []byte{' '})
			found = found || IsOneOf(scheme, "NTLM", "Negotiate", "Kerberos")
			return !found
		})
	}
	return found
}
