package http1

import "bytes"

// WithoutCookies returns the value of a Cookie header minus the cookies for whose names hidden reports true. It copies
// only if it removes a cookie.
func WithoutCookies(list []byte, hidden func(name []byte) bool) []byte {
	rest := without(list, ';', func(pair []byte) bool {
		return hidden(bytes.TrimSpace(pair[:indexFrom(pair, 0, '=')]))
	})
	if len(rest) == len(list) {
		return list
	}
	return bytes.TrimSpace(rest)
}
