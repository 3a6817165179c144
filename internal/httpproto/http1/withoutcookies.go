package http1

import "bytes"

// WithoutCookies is the list of a Cookie header less the cookies that hidden names. Most have none.
func WithoutCookies(list []byte, hidden func(name []byte) bool) []byte {
	rest := without(list, ';', func(pair []byte) bool {
		return hidden(bytes.TrimSpace(pair[:indexFrom(pair, 0, '=')]))
	})
	if len(rest) == len(list) {
		return list
	}
	return bytes.TrimSpace(rest)
}
