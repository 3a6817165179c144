package resume

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/service/mode"
)

// With kz:client.credentials any, a return repeats one value of the first request, whatever its name. Each value is an
// alternative of its own, so release 1.4.0 enforces the same rule after a rollback.

// minLongValue is the length in bytes from which a cookie's value may be a login.
const minLongValue = 16

// appendAny adds the strong values of a request as alternatives. Values that a stranger may guess or find in a log count only
// if there is no strong one.
func (c Credentials) appendAny(head *http1.Request) Credentials {
	for _, wantsStrong := range [...]bool{true, false} {
		eachPart(head, func(at place, name, value []byte) {
			isCandidate := at == inCookie || at == inHeader && http1.IsOneOf(name, loginHeaders...)
			if isCandidate && len(value) > 0 && isStrong(at, name, value) == wantsStrong {
				c = c.or(digestOf(at, name, value))
			}
		})
		if len(c) > 0 {
			break
		}
	}
	return c
}

func isStrong(at place, name, value []byte) bool {
	if at == inCookie {
		return len(value) >= minLongValue
	}
	return !http1.EqualFold(name, "Mcp-Session-Id")
}

func (c Credentials) or(d digest) Credentials {
	switch {
	case len(c) >= (2*maxCredentials-1)*digestLen:
		return c
	case len(c) > 0:
		c = append(c, alternative...)
	}
	return append(c, d[:]...)
}

// WithResponse follows what the first response does to the cookies that rule has bound.
func (c Credentials) WithResponse(response []http1.Field, rule *mode.Credentials) Credentials {
	if !rule.Any {
		return c.WithCookiesOf(response)
	}
	for _, f := range response {
		if len(c) == 0 || !http1.EqualFold(f.Name, "Set-Cookie") {
			continue
		}
		pair, attributes, _ := bytes.Cut(f.Value, []byte{';'})
		name, value := splitPair(pair)
		d := digestOf(inCookie, name, value)
		if len(value) > 0 && !hasExpired(attributes) && (isStrong(inCookie, name, value) || c.has(d[:nameHashLen])) {
			c = c.or(d)
		}
	}
	return c
}
