package front

import (
	"bufio"
	"io"
	"net/http"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/origin"
)

// judged reports whether path is that of a request for target.
func judged(target, path string) bool {
	var r http1.Request
	n, err := r.Parse([]byte("GET "+target+" HTTP/1.1\r\n\r\n"), http1.Limits{Inner: true})
	_, rest, _ := origin.ParseMethodPath(r.Path)
	return n > 0 && err == nil && string(rest) == path
}

// FuzzLentConn: net/http takes one request from a connection, the one that was judged, also if it cannot
// read the content.
func FuzzLentConn(f *testing.F) {
	const next = "GET /next HTTP/1.1\r\nHost: h\r\n\r\n"
	for _, in := range []string{
		next + next,
		"POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\nabc" + next,
		"POST /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\nX: y\r\n\r\n" + next,
		"POST /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabcd\r\n" + next,
		"POST /a HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n3;x=\"\n\"\r\nabc\r\n0\r\n\r\n" + next,
	} {
		f.Add(in, uint(5))
		f.Add(in, uint(70))
	}
	f.Fuzz(func(t *testing.T, in string, cut uint) {
		var r http1.Request
		n, err := r.Parse([]byte(in), http1.Limits{})
		if n == 0 || err != nil || r.Odd != nil {
			return
		}
		cut = max(min(cut, uint(len(in))), uint(n))
		_, path, _ := origin.ParseMethodPath(r.Path)
		back := ""
		c := lend(t, &back, in[:cut], in[cut:])
		buffered := bufio.NewReader(c)
		q, err := http.ReadRequest(buffered)
		if err != nil {
			return
		}
		if !judged(q.RequestURI, string(path)) {
			t.Fatalf("%s is served, and %s was judged", q.RequestURI, path)
		}
		_, _ = io.Copy(io.Discard, q.Body)
		c.Answered()
		if q, err = http.ReadRequest(buffered); err == nil && !c.opaque {
			t.Fatalf("%s is served too", q.RequestURI)
		}
	})
}
