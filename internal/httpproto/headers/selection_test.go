package headers

import (
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestSelection(t *testing.T) {
	s := Selection{
		Hop: HandshakeHop, NoUnderscores: true,
		Withholds: func(name []byte) bool { return http1.HasPrefix(name, "Kz-") },
		Hidden:    func(name []byte) bool { return string(name) == "own" },
		Rewrite:   func(f http1.Field) []byte { return f.Value },
	}
	s.Special.AddPrefixes("Kz-")
	selection := NewSelection(s)
	for _, tt := range []struct {
		lines []string
		want  string
	}{
		{[]string{"A: 1", "kz-: 2", "Kz-With-A-Name-That-Is-Longer-Than-The-Filter: 3", "B_C: 4", "TE: trailers", "D: 5"}, "A: 1\r\nD: 5\r\n"},
		{[]string{"Connection: keep-alive, Upgrade", "Upgrade: websocket", "Keep-Alive: 1", "A: 1"}, "A: 1\r\n"},
		{[]string{"A: 1", "Connection: Upgrade, a, Cookie", "B: 2", "Cookie: x=1"}, "B: 2\r\nCookie: x=1\r\n"},
		{[]string{"Cookie: own=1", "cookie: x=1; own=2"}, "cookie: x=1\r\n"},
	} {
		if got := selection.AppendLines(nil, fieldsOf(tt.lines...)); string(got) != tt.want {
			t.Errorf("of %q the backend gets %q, want %q", tt.lines, got, tt.want)
		}
	}
}

func TestLines(t *testing.T) {
	const lines = "A: 1\r\nB: x: y\r\nC: \r\nA: 2\r\n"
	if got := linesOf(SplitLines([]byte(lines))); got != lines {
		t.Errorf("the fields are %q", got)
	}
	for name, want := range map[string]string{"A": "B: x: y\r\nC: \r\n", "B": "A: 1\r\nC: \r\nA: 2\r\n", "D": lines} {
		b := []byte(lines)
		if got := AppendExcept(b[:0], b, func(n []byte) bool { return string(n) == name }); string(got) != want {
			t.Errorf("without %s: got %q, want %q", name, got, want)
		}
	}
}
