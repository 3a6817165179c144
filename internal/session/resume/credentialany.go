package resume

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// With kz:client.credentials set to "any", a resume request must repeat the login headers of the first request, and any
// one of its cookies whose value looks random, whatever its name. Each such cookie is stored as a separate alternative
// in [Credentials].

const (
	maxLoginHeaders = 8 // the most login headers of one request that are recorded
	// maxAnyLen caps the length of [Credentials], in bytes. Beyond it, the cookies that a response sets add no more
	// alternatives.
	maxAnyLen = 16 * maxCredentials * digestLen

	minRandomLen = 12 // the minimum length of a word that looks random
	minSwitches  = 4  // the fewest character class changes in a word that looks random; see isSwitch
)

// appendAny appends the credentials for the rule "any" to c, which must be empty. If the request has neither an
// Authorization header nor a random-looking cookie, it selects cookies by name, as the rule "auto" does.
func (c Credentials) appendAny(head *http1.Request) Credentials {
	hasLogin := false
	for _, f := range head.Headers() {
		if len(f.Value) > 0 && len(c) < maxLoginHeaders*digestLen && http1.IsOneOf(f.Name, loginHeaders...) {
			c = c.and(digestOf(inHeader, f.Name, f.Value))
			hasLogin = hasLogin || http1.EqualFold(f.Name, "Authorization")
		}
	}
	headersLen, cookies := len(c), 0
	eachPart(head, func(at location, name, value []byte) {
		if at != inCookie || cookies == maxCredentials || !looksRandom(value) {
			return
		}
		if cookies++; cookies > 1 {
			c = append(append(c, alternative...), c[:headersLen]...)
		}
		c = c.and(digestOf(at, name, value))
	})
	if hasLogin || cookies > 0 {
		return c
	}
	least := leastBoundCookie(head)
	eachPart(head, func(at location, name, value []byte) {
		if at == inCookie && len(value) > 0 && classOf(name) >= least && len(c) < maxCredentials*digestLen {
			c = c.and(digestOf(at, name, value))
		}
	})
	return c
}

func (c Credentials) and(d digest) Credentials { return append(c, d[:]...) }

// looksRandom reports whether value contains a word that looks like hex, base64 or a UUID rather than natural language.
func looksRandom(value []byte) bool {
	length, switches := 0, 0
	for i := 0; i < len(value); i++ {
		switch c := value[i]; {
		case c == '%': // the hex digits of a percent escape do not count
			i += len("%00") - 1
			length, switches = 0, 0
		case isDigit(c) || isLower(c) || isUpper(c) || c == '-' || c == '_' || c == '+' || c == '/':
			if length++; length > 1 && isSwitch(value[i-1], c) {
				switches++
			}
		default:
			length, switches = 0, 0
		}
		if length >= minRandomLen && switches >= minSwitches {
			return true
		}
	}
	return false
}

// isSwitch reports whether the adjacent characters a and b are a letter and a digit, in either order, or a lower-case
// letter followed by an upper-case one.
func isSwitch(a, b byte) bool {
	return isDigit(a) && (isLower(b) || isUpper(b)) || isDigit(b) && (isLower(a) || isUpper(a)) || isLower(a) && isUpper(b)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }

// WithResponse returns c updated for the Set-Cookie headers of the first response. With the rule "any", a new cookie is
// accepted only as a replacement for a cookie in c. It must have the same name, or look random while the response
// deletes a cookie in c.
func (c Credentials) WithResponse(response []http1.Field, rule *mode.Credentials) Credentials {
	if !rule.Any {
		return c.WithCookiesOf(response)
	}
	var deleted, random Credentials
	for _, f := range response {
		if len(c) == 0 || !http1.EqualFold(f.Name, "Set-Cookie") {
			continue
		}
		pair, attributes, _ := bytes.Cut(f.Value, []byte{';'})
		name, value := splitPair(pair)
		switch d := digestOf(inCookie, name, value); {
		case len(value) == 0 || hasExpired(attributes):
			deleted = deleted.and(d)
		case c.has(d[:nameHashLen]):
			c = c.withReplaced(d[:], d[:])
		case looksRandom(value):
			random = random.and(d)
		}
	}
	for d := range slices.Chunk(random, digestLen) {
		c = c.withReplaced(deleted, d)
	}
	return c
}

// withReplaced returns c with additional alternatives in which the digest d replaces the credentials named in old. It
// adds one for each existing alternative that contains such a name.
func (c Credentials) withReplaced(old, d Credentials) Credentials {
	for set := range bytes.SplitSeq(c, alternative) {
		var kept Credentials
		for e := range slices.Chunk(set, digestLen) {
			if !old.has(e[:min(len(e), nameHashLen)]) {
				kept = append(kept, e...)
			}
		}
		if len(kept) < len(set) && len(c) < maxAnyLen {
			c = append(append(append(c, alternative...), kept...), d...)
		}
	}
	return c
}
