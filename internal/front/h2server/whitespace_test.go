package h2server

import (
	"strings"
	"testing"
)

func TestValuesAreTrimmed(t *testing.T) {
	r := newRig(t, text("ok"))
	for i, stream := range []uint32{1, 3} { // the second request refers to the header table
		r.ask(stream, false, get("/", "a", "\t b c ", "empty", " ", "te", "Trailers ", "cookie", "a=1 ", "cookie", " b=2")...)
		r.ask(stream, true, "sum", " 1 ")
		r.say()
		r.want(stream, "200", "ok")
		const want = "GET / HTTP/1.1\r\nHost: host\r\nA: b c\r\nEmpty: \r\nTe: Trailers\r\nCookie: a=1; b=2\r\n" +
			"Transfer-Encoding: chunked\r\nConnection: close\r\n\r\n0\r\nSum: 1\r\n\r\n"
		if got := string(r.opened[i].raw); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhitespaceCountsAgainstTheLimit(t *testing.T) {
	r := newRig(t, text("ok"))
	r.ask(1, true, get("/", "cookie", strings.Repeat(" ", 17<<10))...)
	r.say()
	r.want(1, "431", "")
}
