// Package secrets keeps passwords and keys in URLs out of what people read: settings, messages,
// logs.
//
//	https://joe:pass@word@example.com/check?code=4711&x    what a file or an error says
//	https://(secret)@example.com/check?code=(secret)&(secret)
//
// It reads URLs as people write them, not only those that are valid, and hides too much rather
// than too little.
package secrets

import (
	"io"
	"strings"
)

// Hidden stands for a secret.
const Hidden = "(secret)"

// Hide gives text with the login, the values of the query and the fragment of each URL hidden.
func Hide(text string) string {
	if !strings.Contains(text, "://") || !strings.ContainsAny(text, "@?#") {
		return text
	}
	var b strings.Builder
	walk(text, func(part string, secret bool) {
		if secret {
			part = Hidden
		}
		b.WriteString(part)
	})
	return b.String()
}

// In lists what [Hide] hides.
func In(text string) (list []string) {
	walk(text, func(part string, secret bool) {
		if secret {
			list = append(list, part)
		}
	})
	return list
}

// Error is err with a text that hides what [Hide] does; nil for nil.
func Error(err error) error {
	if err == nil || Hide(err.Error()) == err.Error() {
		return err
	}
	return hiding{err}
}

type hiding struct{ error }

func (h hiding) Error() string { return Hide(h.error.Error()) }
func (h hiding) Unwrap() error { return h.error }

// Writer gives what is written to w, line by line, without its secrets.
func Writer(w io.Writer) io.Writer { return writer{w} }

type writer struct{ io.Writer }

// Write implements [io.Writer].
func (w writer) Write(line []byte) (int, error) {
	text := string(line)
	if hidden := Hide(text); hidden != text {
		_, err := io.WriteString(w.Writer, hidden)
		return len(line), err
	}
	return w.Writer.Write(line)
}

// walk cuts text into what is secret and what is not.
func walk(text string, part func(part string, secret bool)) {
	for {
		i := strings.Index(text, "://")
		if i < 0 {
			part(text, false)
			return
		}
		part(text[:i+3], false)
		text = text[i+3:]
		end := length(text)
		walkURL(text[:end], part)
		text = text[end:]
	}
}

// length is that of the URL at the front of text, without what ends the sentence that it stands in. One that
// breaks off in a password goes on behind the last @ of the line.
func length(text string) int {
	n := word(text)
	if !breaksOff(text[:n]) {
		return n
	}
	line, _, _ := strings.Cut(text, "\n")
	line, _, _ = strings.Cut(line, "://")
	if at := strings.LastIndexByte(line, '@'); at > n {
		return at + word(text[at:])
	}
	return n
}

func word(text string) int {
	end := strings.IndexFunc(text, ends)
	if end < 0 {
		end = len(text)
	}
	return len(strings.TrimRight(text[:end], ".,:;"))
}

// ends reports whether no URL has c.
func ends(c rune) bool { return c <= ' ' || c == 0x7f || strings.ContainsRune("\"<>`", c) }

// walkURL does it for what follows the scheme.
func walkURL(u string, part func(part string, secret bool)) {
	if at := login(u); at > 0 {
		part(u[:at], true)
		u = u[at:]
	}
	i := strings.IndexAny(u, "?#")
	if i < 0 {
		part(u, false)
		return
	}
	part(u[:i], false)
	query, fragment, hasFragment := strings.Cut(u[i:], "#")
	separator := ""
	if query != "" {
		part("?", false)
		for p := range strings.SplitSeq(query[1:], "&") {
			part(separator, false)
			separator = "&"
			if name, value, ok := strings.Cut(p, "="); ok {
				part(name+"=", false)
				p = value
			}
			if p != "" {
				part(p, true)
			}
		}
	}
	if hasFragment {
		part("#", false)
		if fragment != "" {
			part(fragment, true)
		}
	}
}

// login gives the length of the name and password at the front of u. People do not escape what
// stands in passwords: with one, all up to the last @ belongs to it.
func login(u string) int {
	authority := authorityOf(u)
	last := strings.LastIndexByte(u, '@')
	switch {
	case namesSocket(u), last <= 0, last == 1 && u[0] == '[': // @eth0 and [@eth 0] are interfaces
		return 0
	case strings.LastIndexByte(authority, '@') > 0 && !strings.HasPrefix(authority, "[@"):
		return last
	}
	if !hasPassword(authority) {
		return 0
	}
	return last // which has a slash
}

func authorityOf(u string) string {
	if i := strings.IndexAny(u, "/?#"); i >= 0 {
		return u[:i]
	}
	return u
}

// breaksOff reports whether u ends in a password, of which the next character is in no URL.
func breaksOff(u string) bool {
	return !strings.Contains(u, "@") && !namesSocket(u) && hasPassword(authorityOf(u))
}

// namesSocket reports whether u begins with a Unix socket, which looks like a user called unix with a password.
func namesSocket(u string) bool {
	return strings.HasPrefix(u, "unix:/") || strings.HasPrefix(u, "unix:@")
}

// hasPassword reports whether something else than a port stands where that would.
func hasPassword(authority string) bool {
	if ip, port, ok := strings.Cut(authority, "]"); ok && strings.HasPrefix(ip, "[") {
		authority = port
	}
	_, port, ok := strings.Cut(authority, ":")
	return ok && (port == "" || strings.Trim(port, "0123456789") != "")
}
