package http1

import (
	"bytes"
	"slices"
)

// The methods in this file change a parsed request, but not the bytes that it was parsed from.

// DeleteHeader removes all lines of a header, which must not be one that affects framing.
func (r *Request) DeleteHeader(name string) {
	r.list = slices.DeleteFunc(r.list, func(f Field) bool { return EqualFold(f.Name, name) })
}

// ReplaceHeaders removes the header lines that match, and appends f. The removed lines must not affect framing.
func (r *Request) ReplaceHeaders(match func(Field) bool, f Field) {
	r.list = slices.DeleteFunc(r.list, match)
	r.add(f.Name, f.Value)
}

// DeleteToken removes token from a comma-separated header, and removes the header if it becomes empty.
func (r *Request) DeleteToken(name, token string) {
	for i := range r.list {
		if f := &r.list[i]; EqualFold(f.Name, name) {
			f.Value = bytes.TrimSpace(without(f.Value, ',', func(e []byte) bool { return len(e) >= len(token) && EqualFold(bytes.TrimSpace(e), token) }))
		}
	}
	r.list = slices.DeleteFunc(r.list, func(f Field) bool { return len(f.Value) == 0 && EqualFold(f.Name, name) })
}

// DeleteParam removes all query parameters with exactly this name.
func (r *Request) DeleteParam(name string) {
	if _, ok := r.QueryParam(name); !ok {
		return
	}
	others := make([]byte, 0, len(r.RawQuery)+1)
	r.eachParam(func(pair, n, _ []byte) bool {
		if string(n) != name {
			others = append(append(others, '&'), pair...)
		}
		return true
	})
	r.RawQuery = others[min(len(others), 1):]
	if r.Target, _, _ = bytes.Cut(r.Target, []byte{'?'}); len(others) > 0 {
		r.Target = slices.Concat(r.Target, []byte{'?'}, r.RawQuery)
	}
}
