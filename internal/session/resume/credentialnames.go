package resume

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// The header and cookie names by which kz:client.credentials "auto" recognizes a login. docs/reference/event-streams.md
// refers to these lists.
var (
	loginHeaders = []string{"Authorization", "X-Api-Key", "Api-Key", "X-Goog-Api-Key", "X-Auth-Token", "Mcp-Session-Id"}

	loginWords = []string{"sess", "auth", "token", "jwt", "login", "logged", "identity", "aspnetcore.cookies"}
	loginNames = []string{"id", "uid", "user", "userid", "user_id", "username"}

	// Cookies with these names never count as a login, even if they contain a login word. They belong to analytics,
	// load balancers and CSRF protection, which may change them at any time.
	volatilePrefixes = []string{"_ga_", "_gat_", "_gcl_", "_hj", "_uet", "_pk_", "_dd_", "__cf", "__stripe", "ph_", "mp_", "amp_", "ajs_", "intercom-", "awsalb"}
	volatileNames    = []string{"_ga", "_gat", "_gid", "_fbp", "_clck", "_clsk", "ai_session"}
	volatileWords    = []string{"csrf", "xsrf", "gwha-"} // "gwha-" is the cookie of kzfast's balancer

	preferenceWords   = []string{"theme", "locale", "language", "consent", "prefer", "sidebar"}
	preferenceEndings = []string{"lang", "pref", "prefs"} // matched only as suffixes, since they may occur inside other words
)

// A cookieClass is how likely a cookie is to hold a login, going by its name.
type cookieClass uint8

const (
	unrelatedCookie cookieClass = iota
	unknownCookie
	loginCookie
)

// classOf classifies a cookie by its name, ignoring case. A volatile name takes precedence over a login word, and a
// login word over a preference.
func classOf(cookie []byte) cookieClass {
	var buf [maxNameLen]byte
	name := appendLower(buf[:0], cookie)
	contains := func(word string) bool { return bytes.Contains(name, []byte(word)) }
	beginsWith := func(word string) bool { return bytes.HasPrefix(name, []byte(word)) }
	endsIn := func(word string) bool { return bytes.HasSuffix(name, []byte(word)) }
	switch {
	case slices.ContainsFunc(volatilePrefixes, beginsWith), slices.ContainsFunc(volatileWords, contains), http1.IsOneOf(name, volatileNames...):
		return unrelatedCookie
	case slices.ContainsFunc(loginWords, contains), endsIn("sid"), http1.IsOneOf(name, loginNames...):
		return loginCookie
	case slices.ContainsFunc(preferenceWords, contains), slices.ContainsFunc(preferenceEndings, endsIn):
		return unrelatedCookie
	}
	return unknownCookie
}

// leastBoundCookie returns the lowest class of cookie that counts as a credential in this request. If the request has
// no recognizable login, any unknown cookie may be one.
func leastBoundCookie(head *http1.Request) cookieClass {
	least := unknownCookie
	eachPart(head, func(at location, name, _ []byte) {
		if least < loginCookie && (at == inCookie && classOf(name) == loginCookie || at == inHeader && http1.EqualFold(name, "Authorization")) {
			least = loginCookie
		}
	})
	return least
}

func isCredential(at location, name []byte, rule *mode.Credentials, least cookieClass) bool {
	switch at {
	case inHeader:
		return http1.IsOneOf(name, rule.Headers...) || !rule.Explicit && http1.IsOneOf(name, loginHeaders...)
	case inCookie:
		return http1.IsOneOf(name, rule.Cookies...) || !rule.Explicit && classOf(name) >= least
	default:
		return http1.IsOneOf(name, rule.Params...)
	}
}

// appendLower appends as much of name as fits the capacity of dst, in lower case.
func appendLower(dst, name []byte) []byte {
	for _, c := range name[:min(len(name), cap(dst)-len(dst))] {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		dst = append(dst, c)
	}
	return dst
}
