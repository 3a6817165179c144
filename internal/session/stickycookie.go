package session

import "bytes"

// The value of a sticky cookie that the gateway sets itself is StickyCookiePrefix and 32 hexadecimal digits.
const (
	StickyCookiePrefix = "kz1."
	StickyCookieLen    = len(StickyCookiePrefix) + 32
)

// IsStickyCookie reports whether value has the prefix and length of the gateway's own sticky cookie. Such a cookie
// identifies a backend, not a user.
func IsStickyCookie(value []byte) bool {
	return len(value) == StickyCookieLen && bytes.HasPrefix(value, []byte(StickyCookiePrefix))
}
