//go:build linux

package httpproxy

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// A message is a request or an answer as it came.
type message struct {
	first    string   // line
	lines    []string // header
	framing  string
	body     string
	trailers []string
	cut      string // why the rest is missing
}

const (
	none       = "no body"
	length     = "body with a length"
	chunked    = "body in chunks"
	untilClose = "body until the connection is closed"
)

func readMessage(r *bufio.Reader, method string) (message, error) {
	m, err := readHead(r)
	if err != nil {
		return m, err
	}
	return m, m.readBody(r, method)
}

func readHead(r *bufio.Reader) (m message, err error) {
	m.framing = none
	for m.first == "" && err == nil { // an empty line before it does not count (RFC 9112 §2.2)
		m.first, err = readLine(r)
	}
	if err == nil {
		m.lines, err = readLines(r)
	}
	return m, err
}

func readLine(r *bufio.Reader) (string, error) {
	line, err := r.ReadString('\n')
	return strings.TrimSuffix(line, "\r\n"), err
}

// readLines reads until an empty one.
func readLines(r *bufio.Reader) (lines []string, err error) {
	for {
		line, err := readLine(r)
		if err != nil || line == "" {
			return lines, err
		}
		lines = append(lines, line)
	}
}

// readBody reads the body of a request, for which method is empty, or of the answer to one.
func (m *message) readBody(r *bufio.Reader, method string) error {
	status, isAnswer := m.status()
	switch {
	case isAnswer && status != 101 && (status < 200 || status == 204 || status == 304 || method == "HEAD"):
		return nil
	case strings.EqualFold(m.value("Transfer-Encoding"), "chunked"):
		m.framing = chunked
		return m.readChunks(r)
	case m.value("Content-Length") != "":
		m.framing = length
		n, err := strconv.Atoi(m.value("Content-Length"))
		if err != nil {
			return err
		}
		return m.read(io.LimitReader(r, int64(n)), n)
	case isAnswer:
		m.framing = untilClose
		return m.read(r, 0)
	}
	return nil
}

// read reads a body of at least so many bytes.
func (m *message) read(r io.Reader, least int) error {
	b, err := io.ReadAll(r)
	m.body += string(b)
	if err == nil && len(b) < least {
		err = io.ErrUnexpectedEOF
	}
	return err
}

func (m *message) readChunks(r *bufio.Reader) error {
	for {
		line, err := readLine(r)
		if err != nil {
			return err
		}
		line, _, _ = strings.Cut(line, ";")
		n, err := strconv.ParseUint(strings.TrimSpace(line), 16, 31)
		if err != nil {
			return fmt.Errorf("chunk of %q", line)
		}
		if n == 0 {
			m.trailers, err = readLines(r)
			return err
		}
		if err := m.read(io.LimitReader(r, int64(n)), int(n)); err != nil {
			return err
		}
		if _, err := readLine(r); err != nil {
			return err
		}
	}
}

// status is that of an answer.
func (m *message) status() (int, bool) {
	version, rest, _ := strings.Cut(m.first, " ")
	code, _, _ := strings.Cut(rest, " ")
	n, err := strconv.Atoi(code)
	return n, err == nil && strings.HasPrefix(version, "HTTP/")
}

func (m *message) method() string {
	method, _, _ := strings.Cut(m.first, " ")
	return method
}

func (m *message) interim() bool {
	status, ok := m.status()
	return ok && status < 200 && status != 101
}

// value is that of the first header line of a name.
func (m *message) value(name string) string {
	for _, l := range m.lines {
		if n, v, _ := strings.Cut(l, ":"); strings.EqualFold(n, name) {
			return strings.TrimSpace(v)
		}
	}
	return ""
}

// last reports whether its sender wants the connection to end.
func (m *message) last() bool {
	connection := strings.ToLower(m.value("Connection"))
	return strings.Contains(connection, "close") || strings.Contains(m.first, "HTTP/1.0") && !strings.Contains(connection, "keep-alive")
}

// text is what is compared of a message, a line each.
func (m *message) text() (lines []string) {
	first := strings.TrimRight(strings.Replace(m.first, "HTTP/1.0", "HTTP/1.1", 1), " ") // the version of one hop (RFC 9110 §2.5)
	first = strings.Replace(first, " http://www.example.com/", " /", 1)                  // the form for proxies (RFC 9112 §3.2.2)
	upgrade := ""
	for _, l := range m.lines {
		name, value, _ := strings.Cut(l, ":")
		l = name + ": " + strings.TrimSpace(value) // blanks around it are not part of a value (RFC 9112 §5)
		switch {
		case nameOf(l) == "upgrade" && !strings.HasSuffix(l, " h2c"): // it may stand elsewhere, as it is for one hop
			upgrade = l
		case nameOf(l) != "upgrade" && !slices.Contains(oneHop, nameOf(l)):
			lines = append(lines, l)
		}
	}
	lines = append([]string{first, upgrade}, lines...)
	framing := m.framing
	if framing == untilClose {
		framing = chunked
	}
	lines = append(lines, framing)
	if m.body != "" {
		lines = append(lines, fmt.Sprintf("%q", m.body))
	}
	for _, l := range m.trailers {
		lines = append(lines, "trailer "+l)
	}
	if m.cut != "" {
		lines = append(lines, m.cut)
	}
	return lines
}

// nameOf is that of a header line, in small letters.
func nameOf(line string) string {
	name, _, _ := strings.Cut(line, ":")
	return strings.ToLower(name)
}

// differences tells what arrived at one end in another way than without a proxy.
func differences(end string, direct, through []message) (list []string) {
	for i := range max(len(direct), len(through)) {
		var want, got []string
		if i < len(direct) {
			want = direct[i].text()
		}
		if i < len(through) {
			got = through[i].text()
		}
		got = slices.DeleteFunc(got, func(l string) bool {
			return added[nameOf(l)] != "" && !slices.Contains(want, l) &&
				(nameOf(l) == "via" || !slices.ContainsFunc(want, func(w string) bool { return nameOf(w) == nameOf(l) }))
		})
		less := slices.DeleteFunc(slices.Clone(want), func(l string) bool { return slices.Contains(got, l) })
		more := slices.DeleteFunc(slices.Clone(got), func(l string) bool { return slices.Contains(want, l) })
		switch {
		case len(less)+len(more) > 0:
			list = append(list, fmt.Sprintf("%s got %.300q, not %.300q", end, more, less))
		case !slices.Equal(want, got):
			list = append(list, fmt.Sprintf("%s got the lines in another order: %.900q, not %.900q", end, got, want))
		}
	}
	return list
}
