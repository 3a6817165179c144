package headers

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// A Selection chooses the header fields of a client's request that a proxy forwards, and writes them into the request
// to the backend. The fields must come from a parser, because they are not validated again. A Selection must not change
// once it is in use.
type Selection struct {
	Hop *Hop
	// Withholds reports whether the field with that name is dropped although it is not hop-by-hop.
	Withholds func(name []byte) bool
	// NoUnderscores drops every field with an underscore in its name, since CGI and WSGI confuse "_" with "-".
	NoUnderscores bool
	// Hidden reports whether a cookie is withheld. If it is nil, all cookies are forwarded.
	Hidden func(name []byte) bool
	// Rewrite returns the value to forward for a field.
	Rewrite func(http1.Field) []byte
	// Special must have every name that Withholds or Rewrite acts on. Other fields are copied without a call to either.
	Special NameFilter
}

// NewSelection returns s with the names added to Special that the Selection itself acts on.
func NewSelection(s Selection) *Selection {
	s.Special.Add(s.Hop.hopByHop...)
	s.Special.Add("Cookie")
	return &s
}

// AppendLines appends the lines of the selected fields to a request head.
func (s *Selection) AppendLines(dst []byte, fields []http1.Field) []byte {
	listed := Listed(http1.ConnectionOptions(fields))
	for rest := fields; ; rest = rest[1:] {
		if dst, rest = s.AppendOrdinary(dst, rest, listed); len(rest) == 0 {
			return dst
		}
		dst = s.AppendField(dst, rest[0], listed)
	}
}

// AppendOrdinary appends fields up to the first one that may be special, and returns the rest. listed is as for
// [Hop.Ends]. Inlined, its loop would save and restore the many variables of its caller for each field.
//
//go:noinline
func (s *Selection) AppendOrdinary(dst []byte, fields []http1.Field, listed []byte) (_ []byte, rest []http1.Field) {
	if len(listed) > 0 {
		return dst, fields
	}
	for i := range fields {
		f := &fields[i]
		if s.Special.MayHave(f.Name) || s.dropsForUnderscore(f.Name) {
			return dst, fields[i:]
		}
		dst = AppendLine(dst, f.Name, f.Value)
	}
	return dst, nil
}

// AppendField appends the line for f, unless f is not forwarded.
func (s *Selection) AppendField(dst []byte, f http1.Field, listed []byte) []byte {
	if !s.Forwards(f.Name, listed) {
		return dst
	}
	if s.Hidden != nil && http1.EqualFold(f.Name, "Cookie") {
		if f.Value = http1.WithoutCookies(f.Value, s.Hidden); len(f.Value) == 0 {
			return dst
		}
	}
	return AppendLine(dst, f.Name, s.Rewrite(f))
}

// Forwards reports whether the field with that name reaches the backend.
func (s *Selection) Forwards(name, listed []byte) bool {
	return !s.Hop.Ends(name, listed) && !s.Withholds(name) && !s.dropsForUnderscore(name)
}

func (s *Selection) dropsForUnderscore(name []byte) bool {
	return s.NoUnderscores && bytes.IndexByte(name, '_') >= 0
}
