package directory

import (
	"bytes"
	"net/http"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// conditions are the lines of a request whose effect depends on the file: Range, Accept-Encoding, and all
// that begin with If.
type conditions []http1.Field

func conditional(name []byte) bool {
	return len(name) > 3 && http1.EqualFold(name[:3], "If-") || http1.IsOneOf(name, "Range", "Accept-Encoding")
}

// conditionsOf appends those among head to c.
func conditionsOf(c conditions, head []http1.Field) conditions {
	for _, f := range head {
		if conditional(f.Name) {
			c = append(c, f)
		}
	}
	return c
}

// conditionsIn are those of a request that net/http has read.
func conditionsIn(head http.Header) (c conditions) {
	for name, values := range head {
		if !conditional([]byte(name)) {
			continue
		}
		for _, v := range values {
			c = append(c, http1.Field{Name: []byte(name), Value: []byte(v)})
		}
	}
	return c
}

func (c conditions) has(name string) bool {
	_, ok := http1.Find(c, name)
	return ok
}

// only is the value of a line that has no other of its name.
func (c conditions) only(name string) (value []byte, ok bool) {
	for _, f := range c {
		if !http1.EqualFold(f.Name, name) {
			continue
		}
		if ok {
			return nil, false
		}
		value, ok = f.Value, true
	}
	return value, ok
}

// lists reports whether item is an item of the comma-separated lists. If-None-Match ignores W/ on both sides
// (RFC 9110 §13.1.2).
func (c conditions) lists(name string, item []byte) bool {
	isWeak := name == "If-None-Match" && !bytes.Equal(item, star)
	if isWeak {
		item = bytes.TrimPrefix(item, weakPrefix)
	}
	for _, f := range c {
		if !http1.EqualFold(f.Name, name) {
			continue
		}
		for next := range http1.Items(f.Value, ',') {
			if isWeak && len(next) > len(item) {
				next = bytes.TrimPrefix(next, weakPrefix)
			}
			if bytes.Equal(next, item) {
				return true
			}
		}
	}
	return false
}

// date parses a date; a repeated or invalid one counts as absent.
func (c conditions) date(name string) (time.Time, bool) {
	value, ok := c.only(name)
	if !ok {
		return time.Time{}, false
	}
	t, err := http.ParseTime(string(value))
	return t, err == nil
}

var star = []byte{'*'}

// precondition evaluates the conditional headers in the order of RFC 9110
// §13.2.2 and returns 412, 304 or 0. A weak tag never matches in If-Match.
func (h *Handler) precondition(c conditions, f *file) int {
	if len(c) == 0 {
		return 0
	}
	tag, second := f.tag, f.mtime.Truncate(time.Second)
	if c.has("If-Match") {
		if !c.lists("If-Match", star) && (!isStrong(tag) || !c.lists("If-Match", tag)) {
			return http.StatusPreconditionFailed
		}
	} else if since, ok := c.date("If-Unmodified-Since"); ok && second.After(since) {
		return http.StatusPreconditionFailed
	}
	if c.has("If-None-Match") {
		if c.lists("If-None-Match", tag) || c.lists("If-None-Match", star) {
			return http.StatusNotModified
		}
		return 0
	}
	if since, ok := c.date("If-Modified-Since"); ok && f.isDateUnique() && second.Equal(since) { // An older date means a rollback.
		return http.StatusNotModified
	}
	return 0
}
