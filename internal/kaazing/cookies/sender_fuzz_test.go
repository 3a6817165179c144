package cookies

import (
	"net/http"
	"strings"
	"testing"
)

// FuzzSender requires that a page sets no cookie that its request shows, nor one for other paths, as net/http
// reads both.
func FuzzSender(f *testing.F) {
	f.Add("a=1; b=2", "b=3; Path=/", "/echo")
	f.Add(" b =1;;=", "b\t=3;path = /echo/x", "/echo")
	f.Fuzz(func(t *testing.T, held, value, path string) {
		s := Sender{Page: true, Path: []byte(path), Cookies: [][]byte{[]byte(held)}}
		set, err := http.ParseSetCookie(value)
		if err != nil || len(s.permitted([][]byte{[]byte(value)})) == 0 {
			return
		}
		for _, c := range (&http.Request{Header: http.Header{"Cookie": {held}}}).Cookies() {
			if c.Name == set.Name {
				t.Errorf("%q replaces one of %q", value, held)
			}
		}
		if strings.HasPrefix(set.Path, "/") && !strings.HasPrefix(path, set.Path) {
			t.Errorf("%q is for other paths than %q", value, path)
		}
	})
}
