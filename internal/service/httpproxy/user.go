package httpproxy

import (
	"strings"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// appendUser writes the lines by which the back end learns who the client is.
func (s *site) appendUser(dst []byte, v session.Visit) []byte {
	o := &s.h.o
	if o.UserHeader == "" && o.RolesHeader == "" {
		return dst
	}
	name, roles := v.User()
	if name != "" && o.UserHeader != "" && http1.IsValue(name) {
		dst = appendField(dst, o.UserHeader, name)
	}
	if list := joined(roles); list != "" && o.RolesHeader != "" {
		dst = appendField(dst, o.RolesHeader, list)
	}
	return dst
}

// alike reports whether two headers may become one variable, as with CGI and its successors: they
// ignore case, and take an underscore for each character that is neither letter nor digit.
func alike[T string | []byte](a T, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if variable(a[i]) != variable(b[i]) {
			return false
		}
	}
	return true
}

func variable(c byte) byte {
	switch {
	case 'a' <= c && c <= 'z':
		return c - 'a' + 'A'
	case 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return c
	}
	return '_'
}

// joined is a list of roles on one line. A role that would be taken for several, or for
// another without its blanks, or that no header can carry, is left out.
func joined(roles []string) string {
	var list []string
	for _, r := range roles {
		if r != "" && r == strings.TrimSpace(r) && !strings.ContainsFunc(r, func(c rune) bool { return c < ' ' || c == ',' || c == 0x7f }) {
			list = append(list, r)
		}
	}
	return strings.Join(list, ",")
}
