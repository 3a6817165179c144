package http1

import (
	"strings"
	"testing"
)

func TestEachExtension(t *testing.T) {
	var r Request
	if _, err := r.Parse([]byte(head("GET / HTTP/1.1", "Host: h", `E: a; b="c"; d , , e;f=g`, "e: z")), Limits{}); err != nil {
		t.Fatal(err)
	}
	var got []string
	err := r.EachExtension("E", func(name, params []byte) bool {
		s := string(name)
		for len(params) > 0 {
			var n, v []byte
			n, v, params = NextParam(params)
			s += " " + string(n) + "=" + string(v)
		}
		got = append(got, s)
		return true
	})
	if want := "a b=c d=|e f=g|z"; err != nil || strings.Join(got, "|") != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
