package http1

import "bytes"

// ListHas reports whether a comma-separated list has token, without case.
func ListHas(list []byte, token string) bool {
	for item, rest := nextItem(list); ; item, rest = nextItem(rest) {
		if EqualFold(item, token) {
			return true
		}
		if rest == nil {
			return false
		}
	}
}

// ConnectionOptions lists what h names in Connection, the headers for one hop among it (RFC 9110 §7.6.1);
// nil when that is only whether the connection lasts, as in nearly all messages.
func ConnectionOptions(h []Field) (list []byte) {
	for i := range h {
		if !EqualFold(h[i].Name, "Connection") || IsOneOf(h[i].Value, "", "keep-alive", "close") {
			continue
		}
		if list == nil {
			list = h[i].Value
		} else {
			list = bytes.Join([][]byte{list, h[i].Value}, []byte{','})
		}
	}
	return list
}

// nextItem cuts the first element off a comma-separated list; rest is nil
// after the last one.
func nextItem(list []byte) (item, rest []byte) {
	if i := bytes.IndexByte(list, ','); i >= 0 {
		return trimBlanks(list[:i]), list[i+1:]
	}
	return trimBlanks(list), nil
}
