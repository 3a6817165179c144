package fileutil

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// FuzzText requires that a text is the same however an editor has saved it.
func FuzzText(f *testing.F) {
	f.Add("<a>\nZürich</a>\n")
	f.Add("p\x00q")
	saved := map[string]encoding.Encoding{
		"UTF-8 with a mark": unicode.UTF8BOM,
		"UTF-16":            unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16, big end":   unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Text([]byte(text))
		if !utf8.ValidString(text) || strings.ContainsAny(text, "\x00\r\uFEFF\uFFFD") {
			return // no text, or what is left out on purpose
		}
		for name, e := range saved {
			for _, end := range []string{"\n", "\r\n", "\r"} {
				b, err := e.NewEncoder().Bytes([]byte(strings.ReplaceAll(text, "\n", end)))
				if err != nil {
					t.Fatal(err)
				}
				if got, err := Text(b); err != nil || string(got) != text {
					t.Errorf("%s, lines end in %q: %q is read as %q, %v", name, end, text, got, err)
				}
			}
		}
		ansi, err := charmap.Windows1252.NewEncoder().Bytes([]byte(text))
		if err != nil || utf8.Valid(ansi) && !bytes.Equal(ansi, []byte(text)) {
			return // not of that page, or it looks like UTF-8
		}
		if got, err := Text(ansi); err != nil || string(got) != text {
			t.Errorf("windows-1252: %q is read as %q, %v", text, got, err)
		}
	})
}
