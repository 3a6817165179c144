package logs

import (
	"bytes"
	"io"
	"strconv"
	"unicode"
	"unicode/utf8"
)

// appendTextString appends s as slog's text handler does: bare, or as a Go string literal if it could be misread.
func appendTextString(dst, s []byte) []byte {
	if isBare(s) {
		return append(dst, s...)
	}
	return appendQuoted(dst, s, appendGoChar)
}

// appendJSONString appends s as slog's JSON handler does behind a [controlEscaper].
func appendJSONString(dst, s []byte) []byte { return appendQuoted(dst, s, appendJSONChar) }

// isBare reports whether s can appear in a text line without quotes.
func isBare(s []byte) bool {
	for i := 0; i < len(s); {
		c, size := rune(s[i]), 1
		if c >= utf8.RuneSelf {
			if c, size = utf8.DecodeRune(s[i:]); c == utf8.RuneError || !unicode.IsPrint(c) {
				return false
			}
		} else if c <= ' ' || c == '"' || c == '=' {
			return false
		}
		i += size
	}
	return len(s) > 0
}

// appendQuoted appends s in double quotes. It copies printable ASCII that needs no escaping, and passes every other
// character, or invalid UTF-8 byte, to appendChar.
func appendQuoted(dst, s []byte, appendChar func(dst []byte, c rune, first byte, valid bool) []byte) []byte {
	dst = append(dst, '"')
	for {
		n := 0
		for n < len(s) && ' ' <= s[n] && s[n] <= '~' && s[n] != '"' && s[n] != '\\' {
			n++
		}
		if dst, s = append(dst, s[:n]...), s[n:]; len(s) == 0 {
			return append(dst, '"')
		}
		c, size := utf8.DecodeRune(s)
		dst, s = appendChar(dst, c, s[0], c != utf8.RuneError || size > 1), s[size:]
	}
}

const hexDigits = "0123456789abcdef"

func appendGoChar(dst []byte, c rune, first byte, valid bool) []byte {
	if !valid {
		return append(dst, '\\', 'x', hexDigits[first>>4], hexDigits[first&15])
	}
	var space [len(`"\U0010ffff"`)]byte
	literal := strconv.AppendQuote(space[:0], string(c))
	return append(dst, literal[1:len(literal)-1]...)
}

func appendJSONChar(dst []byte, c rune, first byte, valid bool) []byte {
	switch {
	case c == '"', c == '\\':
		return append(dst, '\\', first)
	case c == '\n':
		return append(dst, `\n`...)
	case c == '\r':
		return append(dst, `\r`...)
	case c == '\t':
		return append(dst, `\t`...)
	case c < ' ', isRawControl(c), c == '\u2028', c == '\u2029', !valid: // JavaScript treats U+2028 and U+2029 as line ends
		return appendUnicodeEscape(dst, c)
	}
	return utf8.AppendRune(dst, c)
}

func appendUnicodeEscape(dst []byte, c rune) []byte {
	return append(dst, '\\', 'u', hexDigits[c>>12], hexDigits[c>>8&15], hexDigits[c>>4&15], hexDigits[c&15])
}

// isRawControl reports whether c is a control character that JSON allows unescaped, but a terminal would act on.
func isRawControl(c rune) bool {
	return c >= '\x7f' && (unicode.IsControl(c) || unicode.Is(unicode.Bidi_Control, c))
}

// A controlEscaper passes on whole lines of JSON, with the control characters escaped that slog leaves raw.
type controlEscaper struct{ out io.Writer }

func (w controlEscaper) Write(line []byte) (int, error) {
	if !bytes.ContainsFunc(line, isRawControl) {
		return w.out.Write(line)
	}
	var escaped []byte
	for _, c := range string(line) {
		if isRawControl(c) {
			escaped = appendUnicodeEscape(escaped, c)
		} else {
			escaped = utf8.AppendRune(escaped, c)
		}
	}
	if _, err := w.out.Write(escaped); err != nil {
		return 0, err
	}
	return len(line), nil
}
