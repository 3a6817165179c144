package headers

import (
	"bytes"
	"iter"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// unknownNode stands for an address that a proxy does not know (RFC 7239 §6.2).
const unknownNode = "unknown"

// appendElement writes this gateway's element of Forwarded (RFC 7239 §4).
func (d *description) appendElement(dst []byte) []byte {
	dst = appendNode(append(dst, "for="...), d.addr)
	dst = appendNode(append(dst, ";by="...), d.local)
	dst = append(append(dst, ";proto="...), d.proto()...)
	if len(d.Host) > 0 {
		dst = appendQuoted(append(dst, ";host="...), d.Host)
	}
	return dst
}

// appendNode appends an address in the node syntax of RFC 7239 §6.
func appendNode(dst, addr []byte) []byte {
	switch {
	case len(addr) == 0:
		return append(dst, unknownNode...)
	case bytes.IndexByte(addr, ':') >= 0:
		return append(append(append(dst, `"[`...), addr...), `]"`...)
	}
	return append(dst, addr...)
}

// appendQuoted writes a parameter value: a token, or else a quoted string.
func appendQuoted(dst, value []byte) []byte {
	if http1.IsToken(value) {
		return append(dst, value...)
	}
	if dst = append(dst, '"'); bytes.IndexByte(value, '"') < 0 && bytes.IndexByte(value, '\\') < 0 {
		return append(append(dst, value...), '"')
	}
	for _, c := range value {
		if c == '"' || c == '\\' {
			dst = append(dst, '\\')
		}
		dst = append(dst, c)
	}
	return append(dst, '"')
}

const blanks = " \t"

// CutLastElement cuts the last element off a list, at a comma outside quoted strings. A list of proxies is parsed from
// its end because the client controls its beginning, where an unclosed quote could swallow the proxies' elements.
func CutLastElement(list []byte) (rest, element []byte) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch {
		case list[i] == '"' && !(quoted && isEscaped(list, i)):
			quoted = !quoted
		case list[i] == ',' && !quoted:
			return list[:i], http1.TrimBlanks(list[i+1:])
		}
	}
	return nil, http1.TrimBlanks(list)
}

// trimEmptyElements cuts commas and blanks off the end of a list.
func trimEmptyElements(list []byte) []byte {
	n := len(list)
	for n > 0 && (list[n-1] == ',' || list[n-1] == ' ' || list[n-1] == '\t') {
		n--
	}
	return list[:n]
}

// wellFormedEnd returns the elements of Forwarded that follow the last malformed one. An unclosed quote in a malformed
// element would swallow the element that the gateway appends.
func wellFormedEnd(list []byte) []byte {
	for unread := trimEmptyElements(list); len(unread) > 0; {
		rest, element := CutLastElement(unread)
		if !isWellFormed(element) {
			return bytes.TrimLeft(list[len(unread):], ","+blanks)
		}
		unread = trimEmptyElements(rest)
	}
	return list
}

// isWellFormed reports whether each parameter of an element has a name, and a value that is quoted whole or not at all.
func isWellFormed(element []byte) bool {
	for param := range params(element) {
		equals := slices.Index(param, '=')
		if equals < 0 || !http1.IsToken(param[:equals]) || slices.ContainsFunc(param[equals:], needsQuotes) && !isQuoted(param[equals+1:]) {
			return false
		}
	}
	return true
}

func needsQuotes(c byte) bool { return c == '"' || c == '\\' || c == ',' }

// isQuoted reports whether text is one quoted string (RFC 9110 §5.6.4).
func isQuoted(text []byte) bool {
	if !bytes.HasPrefix(text, []byte{'"'}) {
		return false
	}
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i == len(text)-1
		}
	}
	return false
}

// isEscaped reports whether an odd number of backslashes stands before text[i].
func isEscaped(text []byte, i int) bool {
	return (i-len(bytes.TrimRight(text[:i], `\`)))%2 == 1
}

// Param returns the value of a parameter in an element of Forwarded, and the number of times that the parameter occurs.
// A valid element has it at most once.
func Param(element []byte, name string) (value []byte, count int) {
	for rest := element; len(rest) > 0; {
		var param []byte
		if param, rest = cutParam(rest, len(name)); !http1.HasPrefix(param, name) {
			continue
		}
		if n, v := splitParam(param); http1.EqualFold(n, name) {
			value = v
			count++
		}
	}
	return value, count
}

// params yields the parameters of an element, except for empty ones.
func params(element []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := element; len(rest) > 0; {
			var param []byte
			if param, rest = cutParam(rest, 1); len(param) > 0 && !yield(param) {
				return
			}
		}
	}
}

// cutParam cuts the first parameter off an element, at a semicolon outside quoted strings. It skips parameters of fewer
// than shortest bytes, including whitespace.
func cutParam(element []byte, shortest int) (param, rest []byte) {
	start, quoted := 0, false
	for i := 0; i < len(element); i++ {
		switch c := element[i]; {
		case c == ';' && !quoted && i-start < shortest:
			start = i + 1
		case c == ';' && !quoted:
			return http1.TrimBlanks(element[start:i]), element[i+1:]
		case c == '\\' && quoted:
			i++
		case c == '"':
			quoted = !quoted
		}
	}
	return http1.TrimBlanks(element[start:]), nil
}

// splitParam returns the name of a parameter, and its value without quotes and escapes. A value need not be a token,
// since proxies are often configured to write host=example.com:8443 without quotes.
func splitParam(param []byte) (name, value []byte) {
	name, value, _ = bytes.Cut(param, []byte{'='})
	name, value = http1.TrimBlanks(name), http1.TrimBlanks(value)
	if len(value) < 2 || value[0] != '"' || value[len(value)-1] != '"' {
		return name, value
	}
	quoted := value[1 : len(value)-1]
	if bytes.IndexByte(quoted, '\\') < 0 {
		return name, quoted
	}
	value = make([]byte, 0, len(quoted))
	for i := 0; i < len(quoted); i++ {
		if quoted[i] == '\\' && i+1 < len(quoted) {
			i++
		}
		value = append(value, quoted[i])
	}
	return name, value
}
