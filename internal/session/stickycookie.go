package session

import "bytes"

// The value of a sticky cookie that the gateway sets itself is StickyCookiePrefix and 32 hexadecimal digits.
const (
	StickyCookiePrefix = "kz1."
	StickyCookieLen    = len(StickyCookiePrefix) + 32
)

// IsStickyCookie reports whether a cookie's value has that form. Such a cookie names a backend, and says nothing about
// who the client is.
func IsStickyCookie(value []byte) bool {
	return len(value) == StickyCookieLen && bytes.HasPrefix(value, []byte(StickyCookiePrefix))
}
