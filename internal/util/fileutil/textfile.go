// Package fileutil reads and writes special kinds of file: text in any encoding, output paths, the files of /proc, file
// capabilities and files in memory.
//
// Text is read as editors save it: with a byte order mark, in UTF-16 or a code page, with any line ends.
package fileutil

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// ReadRegularText returns the first n bytes of a regular file as they are. It does not open other kinds, which may
// block.
func ReadRegularText(file string, n int64) ([]byte, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file")
	}
	return readUpTo(file, n)
}

func readUpTo(file string, n int64) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var content bytes.Buffer
	if info, err := f.Stat(); err == nil {
		content.Grow(int(min(info.Size(), n)) + bytes.MinRead)
	}
	_, err = content.ReadFrom(io.LimitReader(f, n))
	return content.Bytes(), err
}

// ReadText returns a file's text in UTF-8 with \n line ends. A file of more than limit bytes is an error.
func ReadText(file string, limit int64) ([]byte, error) {
	b, err := readUpTo(file, limit+1)
	if err != nil {
		return nil, err
	}
	if int64(len(b)) > limit {
		return nil, fmt.Errorf("%s has more than %d bytes", file, limit)
	}
	b, err = Text(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return b, nil
}

// Text converts b as [ReadText] converts a file's content.
func Text(b []byte) ([]byte, error) {
	b, err := UTF8(b, "")
	return Lines(b), err
}

// FirstLine returns the first line of [Text], as used for password files.
func FirstLine(b []byte) (string, error) {
	b, err := Text(b)
	line, _, _ := bytes.Cut(b, []byte("\n"))
	return string(line), err
}

// Lines replaces each \r\n and \r in b with \n.
func Lines(b []byte) []byte {
	if bytes.IndexByte(b, '\r') < 0 {
		return b
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
}

// UTF8 converts b to UTF-8 without a byte order mark. A byte order mark overrides the declared encoding ("" for none).
// Without either, b is UTF-8 if it is valid as such, and Windows-1252 otherwise.
func UTF8(b []byte, declared string) ([]byte, error) {
	var from encoding.Encoding
	switch rest, marked := bytes.CutPrefix(b, []byte("\xef\xbb\xbf")); {
	case marked && utf8.Valid(rest):
		return rest, nil
	case marked:
		return nil, errBroken
	case bytes.HasPrefix(b, []byte("\xfe\xff")), len(b) > 1 && b[0] == 0 && b[1] != 0:
		from = unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	case bytes.HasPrefix(b, []byte("\xff\xfe")), len(b) > 1 && b[0] != 0 && b[1] == 0:
		from = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case readAsUTF8[fold(declared)]:
		if utf8.Valid(b) {
			return b, nil
		}
		from = charmap.Windows1252
	default:
		from = codePage(declared)
		if from == nil {
			return nil, fmt.Errorf("encoding %q is not supported; save the file as UTF-8", declared)
		}
	}
	text, err := from.NewDecoder().Bytes(b)
	if err != nil || bytes.ContainsRune(text, utf8.RuneError) {
		return nil, errBroken
	}
	return text, nil
}

var errBroken = errors.New("the file has characters that are invalid in its encoding; save it as UTF-8")

// readAsUTF8 lists the declared encodings that are read as UTF-8. Programs that build text in memory declare UTF-16 but
// save another encoding; real UTF-16 is recognized by its bytes.
var readAsUTF8 = map[string]bool{"": true, "utf8": true, "usascii": true, "ascii": true, "utf16": true, "unicode": true}

// codePage looks up an encoding such as windows-1252 or ISO-8859-15.
func codePage(name string) encoding.Encoding {
	name = fold(name)
	if rest, ok := strings.CutPrefix(name, "latin"); ok {
		name = "iso8859" + rest
	}
	if rest, ok := strings.CutPrefix(name, "cp12"); ok {
		name = "windows12" + rest
	}
	if name == "iso88591" { // as browsers do: the control characters in which the two differ are never intended
		name = "windows1252"
	}
	for _, e := range charmap.All {
		if m, ok := e.(*charmap.Charmap); ok && fold(m.String()) == name {
			return e
		}
	}
	return nil
}

// fold normalizes the case and punctuation of an encoding's name.
func fold(name string) string {
	return strings.ToLower(strings.NewReplacer("-", "", "_", "", " ", "").Replace(name))
}
