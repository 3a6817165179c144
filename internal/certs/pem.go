package certs

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"regexp"
	"unicode/utf8"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// A block is one PEM block (RFC 7468): a certificate, a key or something else.
type block struct {
	kind      string // CERTIFICATE, PRIVATE KEY, ...
	der       []byte
	encrypted bool
	at        string // the block's position; see [partError]
	keys      bool
}

// boundary matches a BEGIN or END line, even one that has lost a dash.
var boundary = regexp.MustCompile(`^(-{1,5}) ?(BEGIN|END) ([A-Z0-9][A-Z0-9 #]*?) ?(-{1,5})`)

// maxBoundary is how many bytes of a line are matched against the boundary pattern. Every BEGIN or END line fits, and
// Go's regexp is faster on short input.
const maxBoundary = 80

// bareBase64 matches the start of a certificate or an RSA key.
var bareBase64 = regexp.MustCompile(`(?m)^[ \t]*MII[A-Za-z0-9+/]{40}`)

// knownLabel matches the usual labels. A boundary with another label must have all its dashes.
var knownLabel = regexp.MustCompile(`^((TRUSTED|X509|NEW|RSA|EC|DSA|DH|ENCRYPTED|PRIVATE|PUBLIC|OPENSSH) )*(CERTIFICATE|KEY|REQUEST|CRL|PARAMETERS|PKCS7|CMS)$`)

// ascii strips the zero bytes of UTF-16 and normalizes line ends to \n. Text around the blocks may be in any encoding,
// or in several, since Windows appends UTF-16 to any file.
func ascii(text []byte) []byte {
	return fileutil.Lines(bytes.ReplaceAll(text, []byte{0}, nil))
}

func atLine(line int) string { return fmt.Sprintf(":%d", line) }

func lineError(line int, format string, args ...any) error {
	return &partError{at: atLine(line), err: fmt.Errorf(format, args...)}
}

// A scanner steps through a text from boundary to boundary.
type scanner struct {
	text    []byte
	at      int // offset after the last boundary
	line    int // the line number at the byte offset s.counted
	counted int
}

func (s *scanner) lineOf(at int) int {
	s.line += bytes.Count(s.text[s.counted:at], []byte{'\n'})
	s.counted = at
	return s.line
}

// next advances to the next boundary. It returns the text before it, whether it is a BEGIN line, and its label, which
// is "" at the end of the text. Lines that start with # are comments.
func (s *scanner) next() (before []byte, begins bool, kind string) {
	from := s.at
	for i := from; ; i++ {
		dash := bytes.IndexByte(s.text[i:], '-')
		if dash < 0 {
			s.at = len(s.text)
			return s.text[from:], false, ""
		}
		i += dash
		m := boundary.FindSubmatch(s.text[i:min(i+maxBoundary, len(s.text))])
		if m == nil || len(m[1])+len(m[4]) < 10 && !knownLabel.Match(m[3]) {
			continue
		}
		start := from + bytes.LastIndexByte(s.text[from:i], '\n') + 1
		if bytes.HasPrefix(bytes.TrimLeft(s.text[start:i], " \t"), []byte{'#'}) {
			continue
		}
		s.at = i + len(m[0])
		return s.text[from:i], m[2][0] == 'B', string(m[3])
	}
}

// blocks parses all PEM blocks, and ignores the text around them. A malformed block yields a [*partError] error.
func blocks(text []byte) (list []block, err error) {
	s := &scanner{text: ascii(text), line: 1}
	for {
		from := s.at
		before, begins, kind := s.next()
		if m := bareBase64.FindIndex(before); m != nil {
			return nil, lineError(s.lineOf(from+m[1]), "a certificate or key begins here without a line such as -----BEGIN CERTIFICATE----- before it; add that line")
		}
		line := s.lineOf(s.at)
		if kind == "" {
			return list, nil
		}
		if !begins {
			return nil, lineError(line, "the %s that ends here has no beginning; add its line -----BEGIN %[1]s-----", kind)
		}
		b := block{kind: kind, at: atLine(line)}
		body, begins, kind := s.next()
		switch {
		case kind == "":
			return nil, lineError(line, "the file ends within the %s that begins here; copy it again", b.kind)
		case begins:
			return nil, lineError(line, "the %s that begins here has no end; add its line -----END %[1]s-----", b.kind)
		case kind != b.kind:
			return nil, lineError(line, "a %s begins here, but a %s ends next; something between them is missing", b.kind, kind)
		}
		if err := b.decode(body, line); err != nil {
			return nil, err
		}
		list = append(list, b)
	}
}

// blank matches white space within a block, and the padding at its end.
var blank = regexp.MustCompile(`^(?:[ \t\v\f=\p{Z}\x{feff}\x{200b}]|\\[nrt])+`)

// isBase64 is the base64 alphabet as a lookup table.
var isBase64 = func() (is [256]bool) {
	for _, c := range []byte("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/") {
		is[c] = true
	}
	return is
}()

// firstRune returns the first character of text.
func firstRune(text []byte) string {
	r, _ := utf8.DecodeRune(text)
	return string(r)
}

// decode parses the body of b: the headers of legacy keys, then base64. Lines may be indented, joined, or separated by
// a literal backslash and n, as in environment variables.
func (b *block) decode(text []byte, line int) error {
	begin := line
	if i := bytes.LastIndexByte(text, ':'); i >= 0 {
		end := bytes.IndexByte(text[i:], '\n')
		if end < 0 {
			end = len(text) - i
		}
		headers := text[:i+end]
		b.encrypted = bytes.Contains(headers, []byte("ENCRYPTED")) || bytes.Contains(headers, []byte("DEK-Info"))
		line += bytes.Count(headers, []byte{'\n'})
		text = text[i+end:]
	}
	digits := make([]byte, 0, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		if isBase64[c] {
			digits = append(digits, c)
			continue
		}
		if c == '\n' {
			line++
			continue
		}
		blank := blank.Find(text[i:])
		if blank == nil {
			return lineError(line, "the %s has a character that does not belong there: %q; copy it again", b.kind, firstRune(text[i:]))
		}
		i += len(blank) - 1
	}
	var err error
	b.der, err = base64.RawStdEncoding.DecodeString(string(digits))
	if err != nil || len(b.der) == 0 {
		return lineError(begin, "the %s that begins here is damaged; copy it again", b.kind)
	}
	return nil
}
