package headers

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func parse(lines string) (fields []http1.Field) {
	for line := range strings.SplitSeq(lines, "|") {
		name, value, _ := strings.Cut(line, ": ")
		fields = append(fields, http1.Field{Name: []byte(name), Value: []byte(value)})
	}
	return fields
}

func TestApply(t *testing.T) {
	edit := &Edit{Set: parse("X-Key: 1|X-Key: 2"), Remove: []string{"Cookie"}, User: "X-User", Roles: "X-Roles"}
	for _, c := range []struct {
		name  string
		edit  *Edit
		sent  string
		login Login
		want  string
	}{
		{"no edit", nil, "X-User: root", Login{User: "joe"}, "X-User: root"},
		{"login", edit, "A: a", LoginOf("joe", []string{"a", "b"}, ""), "A: a|X-Key: 1|X-Key: 2|X-User: joe|X-Roles: a,b"},
		{"other spellings", edit, "x_key: 0|COOKIE: c|X.User: root|x-roles: root|X-Users: 2", Login{}, "X-Users: 2|X-Key: 1|X-Key: 2"},
		{"name that would be trimmed", edit, "X-User: root", LoginOf(" root", nil, ""), "X-Key: 1|X-Key: 2"},
		{"line ends and commas", edit, "X-User: root", LoginOf("a\r\nB: b", []string{"a,root", "root ", "a\n", "", "b"}, ""), "X-Key: 1|X-Key: 2|X-Roles: b"},
	} {
		var got []string
		for _, f := range c.edit.Apply(parse(c.sent), c.login) {
			got = append(got, string(f.Name)+": "+string(f.Value))
		}
		if strings.Join(got, "|") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestCutToken(t *testing.T) {
	for _, c := range []struct {
		list, marker, rest, token string
		found                     bool
	}{
		{"a,b", "", "a,b", "", false},
		{"a, jwts, b", "jwt", "a, jwts, b", "", false},
		{"jwt, T", "jwt", "", "T", true},
		{"a,jwt,,\tT , b", "jwt", "a, b", "T", true},
		{"a, jwt", "jwt", "a", "", true},
		{"jwt, T, jwt, U, a", "jwt", "a", "", true},
		{"jwt, jwt, T", "jwt", "", "", true},
	} {
		rest, token, found := CutToken([]byte(c.list), c.marker)
		if string(rest) != c.rest || string(token) != c.token || found != c.found {
			t.Errorf("%q: got %q, %q, %v; want %q, %q, %v", c.list, rest, token, found, c.rest, c.token, c.found)
		}
	}
}
