package vendorclient

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/wsproto/sse"
)

// parseStream feeds pieces and shows what a client sees.
func parseStream(pieces ...[]byte) string {
	var r streamParser
	var out []string
	for _, p := range pieces {
		for {
			var e streamEvent
			n, ok, err := r.next(p, &e)
			if err != nil {
				return err.Error()
			}
			p = p[n:]
			if !ok {
				break
			}
			s := fmt.Sprintf("%s[%s]", e.name, e.data)
			if len(e.location) > 0 {
				s += fmt.Sprintf("@%s", e.location)
			}
			if e.reconnect {
				s += "!"
			}
			out = append(out, s)
		}
	}
	return fmt.Sprintf("%q id=%s retry=%d", out, r.lastEventID, r.retryMillis)
}

func TestStreamParser(t *testing.T) {
	for _, tt := range []struct{ name, in, want string }{
		{"one", "data:a\n\n", `["[a]"] id= retry=0`},
		{"blank after colon", "data: a\n\ndata:  b\n\n", `["[a]" "[ b]"] id= retry=0`},
		{"BOM, CRLF", "\xEF\xBB\xBFdata:a\r\ndata:b\r\n\r\n", `["[a\nb]"] id= retry=0`},
		{"CR", "data:a\rdata:b\r\rdata:c\r\r", `["[a\nb]" "[c]"] id= retry=0`},
		{"mixed ends", "data:a\n\r\ndata:b\r\n\n", `["[a]" "[b]"] id= retry=0`},
		{"comments", ":\n\n: x\ndata:a\n\n", `["[a]"] id= retry=0`},
		{"empty data", "data:\n\ndata\ndata\n\n", `["[]" "[\n]"] id= retry=0`},
		{"event, id, retry", "event:e\nid:7\nretry:250\ndata:a\n\n", `["e[a]"] id=7 retry=250`},
		{"name alone is dropped", "event:e\n\ndata:a\n\n", `["[a]"] id= retry=0`},
		{"id alone, bad id, empty id", "id:7\n\nid:8\x00\n\n", `[] id=7 retry=0`},
		{"id reset", "id:7\n\nid\n\n", `[] id= retry=0`},
		{"bad retry", "retry:5s\n\nretry:-1\n\n", `[] id= retry=0`},
		{"vendor", "location:http://h/;s/1\n\nreconnect\n\n", `["[]@http://h/;s/1" "[]!"] id= retry=0`},
		{"unknown field", "foo:bar\nbaz\ndata:a\n\n", `["[a]"] id= retry=0`},
		{"cut event", "data:a\n\ndata:b\n", `["[a]"] id= retry=0`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			in := []byte(tt.in)
			if got := parseStream(in); got != tt.want {
				t.Fatalf("got  %s\nwant %s", got, tt.want)
			}
			var single [][]byte
			for i := range in {
				single = append(single, in[i:i+1])
				if got := parseStream(in[:i], in[i:]); got != tt.want {
					t.Fatalf("cut at %d: got %s", i, got)
				}
			}
			if got := parseStream(single...); got != tt.want {
				t.Errorf("byte by byte: got %s", got)
			}
		})
	}
}

func TestStreamParserLimit(t *testing.T) {
	var r streamParser
	var e streamEvent
	half := []byte("data:" + strings.Repeat("a", maxEvent/2) + "\n")
	if _, _, err := r.next(half, &e); err != nil {
		t.Fatal(err)
	}
	if _, _, err := r.next(half, &e); err == nil {
		t.Error("large event accepted")
	}
}

func FuzzStreamParser(f *testing.F) {
	f.Add([]byte("\xEF\xBB\xBFdata:a\r\nid:5\n\nreconnect\r\r:x\n"), uint16(4))
	f.Fuzz(func(t *testing.T, in []byte, cut uint16) {
		i := min(int(cut), len(in))
		if whole, parts := parseStream(in), parseStream(in[:i], in[i:]); whole != parts {
			t.Fatalf("cut at %d: %s, whole %s", i, parts, whole)
		}
	})
}

// FuzzEventStream: what AppendData writes, a client reads, line ends unified.
func FuzzEventStream(f *testing.F) {
	f.Add([]byte("a\r\nb\rc\n"))
	f.Fuzz(func(t *testing.T, msg []byte) {
		var r streamParser
		var e streamEvent
		_, ok, err := r.next(sse.AppendData(nil, msg), &e)
		if err != nil || ok != (len(msg) > 0) {
			t.Fatal(ok, err)
		}
		want := bytes.ReplaceAll(bytes.ReplaceAll(msg, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
		// A value's first blank belongs to the syntax; vendor form writes none.
		lines := bytes.Split(want, []byte("\n"))
		for i := range lines {
			lines[i] = bytes.TrimPrefix(lines[i], []byte(" "))
		}
		if want = bytes.Join(lines, []byte("\n")); ok && !bytes.Equal(e.data, want) {
			t.Fatalf("got %q want %q", e.data, want)
		}
	})
}
