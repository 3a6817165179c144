package http1

import (
	"bytes"
	"net/http"
	"slices"
	"testing"
)

// FuzzWithoutCookies requires that the hidden cookies are gone and all others are there, as net/http reads them.
func FuzzWithoutCookies(f *testing.F) {
	f.Add([]byte("kz-a=1; b=2;kz-c = 3"))
	f.Add([]byte(";; kz-a; =kz-; b=\"kz-a=1\""))
	f.Add([]byte("kz-a=1, b=2,kz-c=3; d=4, kz-e=5"))
	mine := func(name []byte) bool { return bytes.HasPrefix(name, []byte("kz-")) }
	names := func(list []byte) (all []string) {
		for _, c := range (&http.Request{Header: http.Header{"Cookie": {string(list)}}}).Cookies() {
			all = append(all, c.Name+"="+c.Value)
		}
		return all
	}
	f.Fuzz(func(t *testing.T, list []byte) {
		if bytes.ContainsRune(list, ',') { // net/http takes a comma for a part of the value
			rest := WithoutCookies(list, mine)
			for pair := range JoinedCookies(rest) {
				if _, value, _ := bytes.Cut(pair, []byte("=")); mine(pair) && len(value) > 0 {
					t.Errorf("%q: %q has a hidden value", list, rest)
				}
			}
			return
		}
		want := slices.DeleteFunc(names(list), func(pair string) bool { return mine([]byte(pair)) })
		if got := names(WithoutCookies(list, mine)); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", list, got, want)
		}
	})
}
