package http1

import (
	"bytes"
	"slices"
)

// These methods change a parsed request, but not the bytes that it was parsed from.

// DeleteHeader removes all lines of a header that has no bearing on the framing.
func (r *Request) DeleteHeader(name string) {
	r.list = slices.DeleteFunc(r.list, func(f Field) bool { return EqualFold(f.Name, name) })
}

// DeleteToken removes an element from a header that is a list, and the header if nothing is left of it.
func (r *Request) DeleteToken(name, token string) {
	for i := range r.list {
		if f := &r.list[i]; EqualFold(f.Name, name) {
			others := slices.DeleteFunc(bytes.Split(f.Value, []byte{','}), func(e []byte) bool { return EqualFold(bytes.TrimSpace(e), token) })
			f.Value = bytes.TrimSpace(bytes.Join(others, []byte{','}))
		}
	}
	r.list = slices.DeleteFunc(r.list, func(f Field) bool { return len(f.Value) == 0 && EqualFold(f.Name, name) })
}

// DeleteParam removes all query parameters with exactly this name.
func (r *Request) DeleteParam(name string) {
	if _, ok := r.QueryParam(name); !ok {
		return
	}
	var others [][]byte
	r.eachParam(func(pair, n, _ []byte) bool {
		if string(n) != name {
			others = append(others, pair)
		}
		return true
	})
	r.RawQuery = bytes.Join(others, []byte{'&'})
	if r.Target, _, _ = bytes.Cut(r.Target, []byte{'?'}); len(others) > 0 {
		r.Target = slices.Concat(r.Target, []byte{'?'}, r.RawQuery)
	}
}
