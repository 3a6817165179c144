package sse

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"
)

// listen reads the first event of a stream as a browser does (HTML Standard, "Parsing an event stream").
func listen(stream []byte) (data string, ok bool) {
	text := strings.ReplaceAll(strings.ReplaceAll(string(stream), "\r\n", "\n"), "\r", "\n")
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" {
			return strings.Join(lines, "\n"), lines != nil
		}
		if value, found := strings.CutPrefix(line, "data:"); found {
			lines = append(lines, strings.TrimPrefix(value, " "))
		}
	}
	return "", false
}

// FuzzData requires that a browser gets each message, with its line ends as LF, and that one
// that comes in pieces is made of whole characters.
func FuzzData(f *testing.F) {
	f.Add([]byte(" hello\r\n\r\ndata: x\n"), uint8(3))
	f.Add([]byte("Zürich\r"), uint8(2))
	f.Add([]byte(""), uint8(0))
	f.Fuzz(func(t *testing.T, message []byte, at uint8) {
		want := strings.ReplaceAll(strings.ReplaceAll(string(message), "\r\n", "\n"), "\r", "\n")
		stream := AppendData(nil, message)
		if got, ok := listen(stream); !ok || got != want {
			t.Errorf("%q arrives as %q, %v", message, got, ok)
		}
		if !utf8.Valid(message) {
			return
		}
		var c Cut
		first := bytes.Clone(c.Keep(message[:min(int(at), len(message))]))
		second := append(bytes.Clone(c.Bytes()), message[min(int(at), len(message)):]...)
		if !utf8.Valid(first) || !utf8.Valid(second) || string(first)+string(second) != string(message) {
			t.Errorf("%q is cut into %q and %q", message, first, second)
		}
	})
}

// FuzzPath requires that the URL of a session leads back to it.
func FuzzPath(f *testing.F) {
	f.Add([]byte("/sse/;s/" + testID + "&.ki=p"))
	f.Add([]byte("/a;s//;s/x?y"))
	f.Fuzz(func(t *testing.T, path []byte) {
		p, ok := ParsePath(path)
		if !ok || !p.Session {
			return
		}
		back, ok := ParsePath(AppendSessionURL(nil, p.Service, &p.ID))
		if !ok || !bytes.Equal(back.Service, p.Service) || back.ID != p.ID || back.Params != nil {
			t.Errorf("%q: %+v, and back %+v", path, p, back)
		}
	})
}
