package http1

import "bytes"

// WildcardPrefix begins a wildcard host, such as *.example.com. The asterisk stands for one or more labels.
const WildcardPrefix = "*."

// maxLabel is the longest label of a DNS name, in bytes (RFC 1035 §2.3.4).
const maxLabel = 63

// CutLabel returns what follows the first label of an authority and its dot: example.com:8000 for www.example.com:8000.
// The authority must be in the form of [AppendAuthority].
//
// CutLabel alone decides what an asterisk may stand for: labels of 1 to 63 letters, digits, hyphens and underscores.
// Such text needs no escaping in a URL, a header or a page.
func CutLabel(authority []byte) (parent []byte, ok bool) {
	for i, c := range authority {
		if c == '.' && i > 0 && i <= maxLabel {
			return authority[i+1:], true
		}
		if (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '-' && c != '_' {
			break
		}
	}
	return nil, false
}

// MatchWildcard returns the labels of authority that the asterisk in "*." + domain stands for, or nil if it does not
// match. The two must agree in their ports, or both lack one.
func MatchWildcard(domain string, authority []byte) (labels []byte) {
	for parent, ok := CutLabel(authority); ok && len(parent) >= len(domain); parent, ok = CutLabel(parent) {
		if string(parent) == domain {
			return authority[:len(authority)-len(parent)-len(".")]
		}
	}
	return nil
}

// TrimPort returns an authority without its port.
func TrimPort(authority []byte) []byte {
	if colon := bytes.LastIndexByte(authority, ':'); colon > bytes.IndexByte(authority, ']') {
		return authority[:colon]
	}
	return authority
}
