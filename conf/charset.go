package conf

import (
	"bytes"
	"strings"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// UTF8 gives the text of an XML file in UTF-8, whatever it was saved in.
func UTF8(b []byte) ([]byte, error) { return fileutil.UTF8(b, declaredEncoding(b)) }

// declaredEncoding is the encoding of the XML declaration.
func declaredEncoding(b []byte) string {
	b = bytes.TrimPrefix(b, []byte("\xef\xbb\xbf"))
	if !bytes.HasPrefix(b, []byte("<?xml")) {
		return ""
	}
	declaration, _, _ := bytes.Cut(b[:min(len(b), 512)], []byte("?>"))
	_, rest, _ := strings.Cut(string(declaration), "encoding")
	rest = strings.TrimLeft(rest, " \t\r\n=")
	if rest == "" || rest[0] != '"' && rest[0] != '\'' {
		return ""
	}
	name, _, _ := strings.Cut(rest[1:], rest[:1])
	return name
}
