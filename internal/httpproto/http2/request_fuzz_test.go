package http2

import (
	"bytes"
	"strconv"
	"testing"

	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Whatever the fields of a header block, they make one request of HTTP/1.1 with as many lines, or none.
func FuzzRequest(f *testing.F) {
	f.Add("GET", "/a?b", "host", "accept", "*/*", "cookie", "a=b", true)
	f.Add("POST", "/ HTTP/1.1\r\nA: b", "host\r\n", "a\r\nb", "c\r\n\r\nGET / HTTP/1.1", "content-length", "3", false)
	f.Fuzz(func(t *testing.T, method, path, authority, name1, value1, name2, value2 string, end bool) {
		var r Request
		r.Begin(4096)
		fields := []hpack.HeaderField{
			{Name: ":method", Value: method}, {Name: ":scheme", Value: "https"}, {Name: ":path", Value: path}, {Name: ":authority", Value: authority},
			{Name: name1, Value: value1}, {Name: name2, Value: value2},
		}
		if err := new(Decoder).Decode(&r, encodeFields(fields)); err != nil {
			t.Fatal(err)
		}
		if r.End(end) != nil {
			return
		}
		var got http1.Request
		n, err := got.Parse(r.Text, http1.Limits{MaxBytes: 4096})
		if err != nil {
			return
		}
		if n != len(r.Text) || string(got.Method) != method || string(got.Target) != path || len(got.Headers()) > len(fields) {
			t.Errorf("%q is read as %q %q with %d lines, %d bytes of %d", r.Text, got.Method, got.Target, len(got.Headers()), n, len(r.Text))
		}
		if _, there := got.Header("Transfer-Encoding"); there && (end || r.Length >= 0) || got.HasBody() && end {
			t.Errorf("%q has content", r.Text)
		}
	})
}

// A header block says what the head says, as HPACK has it.
func FuzzResponse(f *testing.F) {
	f.Add([]byte("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nSet-Cookie: a=b\r\nX-A: b\r\n\r\n"))
	f.Add([]byte("HTTP/1.1 418 Teapot\r\nConnection: close, X-Hop\r\nX-Hop: 1\r\nTransfer-Encoding: chunked\r\n\r\n"))
	f.Fuzz(func(t *testing.T, head []byte) {
		var r http1.Response
		if n, err := r.Parse(head, http1.Limits{}); n == 0 || err != nil {
			return
		}
		fields, err := hpack.NewDecoder(0, nil).DecodeFull(AppendResponse(nil, &r))
		if err != nil || len(fields) > len(r.Headers())+1 || fields[0].Name != ":status" {
			t.Fatalf("%q gives %v, %v", head, fields, err)
		}
		at := 0
		for _, f := range fields[1:] {
			for ; ; at++ {
				if at == len(r.Headers()) {
					t.Fatalf("%q gives %v", head, f)
				}
				if h := r.Headers()[at]; http1.EqualFold(h.Name, f.Name) && bytes.Equal(h.Value, []byte(f.Value)) {
					break
				}
			}
			at++
		}
	})
}

// The numbers of names and statuses are those of the static table.
func TestStaticTable(t *testing.T) {
	var r http1.Response
	for name := range nameIndex {
		fields, err := hpack.NewDecoder(0, nil).DecodeFull(appendField(nil, http1.Field{Name: []byte(name), Value: []byte("a")}, nil))
		if err != nil || len(fields) != 1 || fields[0].Name != name {
			t.Errorf("%s is read as %v, %v", name, fields, err)
		}
	}
	for status := range statusIndex {
		r.Status = status
		fields, err := hpack.NewDecoder(0, nil).DecodeFull(AppendResponse(nil, &r))
		if err != nil || fields[0].Value != strconv.Itoa(status) {
			t.Errorf("%d is read as %v, %v", status, fields, err)
		}
	}
}
