package resume

import (
	"bytes"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/mode"
)

// With kz:client.credentials any, a return repeats the login headers of the first request, and any one of its cookies that
// look random, whatever their names. Each such cookie makes an alternative of its own, so release 1.4.0 enforces the same
// rule after a rollback.

const (
	maxLoginHeaders = 8 // of one request
	// maxAnyLen is the length of [Credentials] from which a response adds nothing to them.
	maxAnyLen = 16 * maxCredentials * digestLen

	minRandomLen = 12 // characters of a word that looks random
	minSwitches  = 4  // in such a word; see isSwitch
)

// appendAny fills c, which is empty. If neither Authorization nor a random cookie stands out as the login, only the
// names are left to go by, as with auto.
func (c Credentials) appendAny(head *http1.Request) Credentials {
	hasLogin := false
	for _, f := range head.Headers() {
		if len(f.Value) > 0 && len(c) < maxLoginHeaders*digestLen && http1.IsOneOf(f.Name, loginHeaders...) {
			c = c.and(digestOf(inHeader, f.Name, f.Value))
			hasLogin = hasLogin || http1.EqualFold(f.Name, "Authorization")
		}
	}
	headersLen, cookies := len(c), 0
	eachPart(head, func(at place, name, value []byte) {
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
	eachPart(head, func(at place, name, value []byte) {
		if at == inCookie && len(value) > 0 && classOf(name) >= least && len(c) < maxCredentials*digestLen {
			c = c.and(digestOf(at, name, value))
		}
	})
	return c
}

func (c Credentials) and(d digest) Credentials { return append(c, d[:]...) }

// looksRandom reports whether value has a word like those of hex, base64 and UUIDs, and unlike those of a language.
func looksRandom(value []byte) bool {
	length, switches := 0, 0
	for i := 0; i < len(value); i++ {
		switch c := value[i]; {
		case c == '%': // the digits of an escape say nothing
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

// isSwitch reports whether a letter and a digit meet, or a capital follows a small letter.
func isSwitch(a, b byte) bool {
	return isDigit(a) && (isLower(b) || isUpper(b)) || isDigit(b) && (isLower(a) || isUpper(a)) || isLower(a) && isUpper(b)
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }

// WithResponse follows what the first response does to the cookies that rule has bound. With any, a cookie that it sets counts
// only in place of a bound one: of the same name, or of one that it deletes, if the new one looks random.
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

// withReplaced adds a copy of each alternative that has a name of old, with the digest d in place of those names.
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
