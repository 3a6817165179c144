package fileutil

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// A file means the same, however an editor saves it.
func TestRead(t *testing.T) {
	const text = "joe:groß\nzoë:é\n"
	for name, c := range map[string]struct {
		encoding.Encoding
		lines string
	}{
		"UTF-8":                      {unicode.UTF8, "\n"},
		"Windows, UTF-8 with a mark": {unicode.UTF8BOM, "\r\n"},
		"Windows, Unicode":           {unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), "\r\n"},
		"big endian":                 {unicode.UTF16(unicode.BigEndian, unicode.UseBOM), "\n"},
		"UTF-16 without a mark":      {unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), "\n"},
		"Windows, ANSI":              {charmap.Windows1252, "\r\n"},
		"old Macintosh lines":        {unicode.UTF8, "\r"},
	} {
		b, err := c.NewEncoder().Bytes([]byte(strings.ReplaceAll(text, "\n", c.lines)))
		if err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, b, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadText(file, 100); string(got) != text || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		if _, err := ReadText(file, 10); err == nil || !strings.Contains(err.Error(), "10 bytes") {
			t.Errorf("%s, with a limit of 10 bytes: %v", name, err)
		}
	}
}

// A declaration counts where nothing else tells the encoding.
func TestDeclared(t *testing.T) {
	for _, c := range []struct{ bytes, declared, want string }{
		{"\xe4", "ISO-8859-1", "ä"},
		{"\xe4", "latin1", "ä"},
		{"\xa4", "iso-8859-15", "€"},
		{"\x80", "windows-1252", "€"},
		{"\x80", "cp1252", "€"},
		{"\x80", "ISO-8859-1", "€"},
		{"ä", "utf-16", "ä"},
		{"\xef\xbb\xbf\xe4", "", ""}, // both at once
		{"\xc4", "windows-1251", "Д"},
		{"ä", "UTF-8", "ä"},
		{"\xe4", "UTF-8", "ä"},
		{"\xef\xbb\xbfä", "ISO-8859-1", "ä"},
		{"x", "EBCDIC", ""},
		{"\x00a\xd8\x00", "", ""}, // half a character
	} {
		got, err := UTF8([]byte(c.bytes), c.declared)
		if string(got) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%q as %q: %q, %v", c.bytes, c.declared, got, err)
		}
	}
}
