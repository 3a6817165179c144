package http2

import (
	"bytes"
	"reflect"
	"strconv"
	"testing"

	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Whatever the fields of a header block, they make one request of HTTP/1.1 with as many lines, or none.
func FuzzRequest(f *testing.F) {
	f.Add("GET", "/a?b", "host", "accept", "*/*", "cookie", "a=b", true)
	f.Add("POST", "/ HTTP/1.1\r\nA: b", "host\r\n", "a\r\nb", "c\r\n\r\nGET / HTTP/1.1", "content-length", "3", false)
	f.Add("PUT", "/", "", "host", "h", "x-empty", "", true)
	f.Add("GET", "/", "h", "cookie", "a=b", "cookie", "", true)
	f.Add("GET", "/", "h", "cookie", "a=\x01", "a", "b", true)
	f.Add("GET", "/", "h", "a", "b\x7f", "a", "b", true)
	f.Add("GET", "/", "h", "a", " b\t", "a", "b\tc\xff", false)
	f.Add("G@T", "/", "h", "a", "b", "a", "b", true)
	f.Add("GET", "/..", "h/", "a", "b", "a", "b", true)
	f.Fuzz(func(t *testing.T, method, path, authority, name1, value1, name2, value2 string, end bool) {
		var r Request
		r.Begin(4096)
		fields := []hpack.HeaderField{
			{Name: ":method", Value: method}, {Name: ":scheme", Value: "https"}, {Name: ":path", Value: path}, {Name: ":authority", Value: authority},
			{Name: name1, Value: value1}, {Name: name2, Value: value2},
		}
		if err := new(Decoder).Decode(&r, encodeFields(append(fields, fields[4]))); err != nil { // the last one is an index
			t.Fatal(err)
		}
		if r.End(end) != nil {
			return
		}
		compareWithParser(t, &r, http1.Limits{MaxBytes: 4096})
		var got http1.Request
		n, err := got.Parse(r.Text, http1.Limits{MaxBytes: 4096})
		if err != nil {
			return
		}
		if n != len(r.Text) || string(got.Method) != method || string(got.Target) != path || len(got.Headers()) > len(fields)+1 {
			t.Errorf("%q is read as %q %q with %d lines, %d bytes of %d", r.Text, got.Method, got.Target, len(got.Headers()), n, len(r.Text))
		}
		if _, there := got.Header("Transfer-Encoding"); there && (end || r.Length >= 0) || got.HasBody() && end {
			t.Errorf("%q has content", r.Text)
		}
	})
}

// compareWithParser requires that the lines of r make the same request as its text, if they make one, and reports that.
func compareWithParser(t *testing.T, r *Request, limits http1.Limits) bool {
	t.Helper()
	var got, want http1.Request
	if !got.ParseLines(r.Text, r.LinesOf(r.Text), limits) {
		return false
	}
	if n, err := want.Parse(r.Text, limits); err != nil || n != len(r.Text) || !reflect.DeepEqual(got, want) {
		t.Errorf("%q: the lines give %+v, but the text gives %+v and %v", r.Text, got, want, err)
	}
	return true
}

func TestLinesStandForTheText(t *testing.T) {
	var d Decoder
	var r Request
	const literals, indexes = "\x41\x01h\x40\x01a\x01b\x60\x01c\x60\x01d", "\xc1\xc0\xbf\xbe"
	for _, fields := range []string{literals, indexes} {
		r.Begin(4096)
		if err := d.Decode(&r, []byte("\x83\x87\x84"+fields)); err != nil || r.End(false) != nil {
			t.Fatalf("%q was rejected", fields)
		}
		if !compareWithParser(t, &r, http1.Limits{}) || r.LinesOf(bytes.Clone(r.Text)) != nil || r.LinesOf(r.Text[:1]) != nil {
			t.Errorf("%q: want lines for the head itself, and for nothing else", r.Text)
		}
		for n := range len(r.Text) + 2 {
			compareWithParser(t, &r, http1.Limits{MaxBytes: n})
			compareWithParser(t, &r, http1.Limits{MaxHeaders: n})
		}
	}
}

// A response that is given as fields is the one that their text stands for.
func FuzzResponseFields(f *testing.F) {
	f.Add(200, "Content-Length", "5", "X-A", "")
	f.Add(200, "Content-Length", "5", "content-length", "6")
	f.Add(200, "Transfer-Encoding", "chunked", "X-A", "a\r\nb: c")
	f.Add(1000, "A", "b", "C", "d")
	f.Add(404, "A b", "c", "D", "e")
	f.Add(404, "A", " b", "D", "e\x00")
	f.Fuzz(func(t *testing.T, status int, name1, value1, name2, value2 string) {
		var got, want http1.Response
		if !got.Set(status, []http1.Field{{Name: []byte(name1), Value: []byte(value1)}, {Name: []byte(name2), Value: []byte(value2)}}) {
			return
		}
		head := []byte("HTTP/1.1 " + strconv.Itoa(status) + "\r\n" + name1 + ": " + value1 + "\r\n" + name2 + ": " + value2 + "\r\n\r\n")
		if n, err := want.ParseLoose(head); err != nil || n != len(head) || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: the fields give %+v, but the text gives %+v and %v", head, got, want, err)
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
	for _, f := range staticTable[14:] { // behind the pseudo headers
		fields, err := hpack.NewDecoder(0, nil).DecodeFull(appendField(nil, http1.Field{Name: bytes.ToUpper(f.name()), Value: []byte("a")}, nil))
		if f.kind != connectionSpecific && (err != nil || len(fields) != 1 || fields[0].Name != string(bytes.ToLower(f.name()))) {
			t.Errorf("%s is read as %v, %v", f.name(), fields, err)
		}
	}
	for _, status := range indexedStatuses {
		r.Status = status
		fields, err := hpack.NewDecoder(0, nil).DecodeFull(AppendResponse(nil, &r))
		if err != nil || fields[0].Value != strconv.Itoa(status) {
			t.Errorf("%d is read as %v, %v", status, fields, err)
		}
	}
}
