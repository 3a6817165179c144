package http1

import (
	"bytes"
	"errors"
	"fmt"
)

// ParseLoose is Parse for the answers that web servers give to their clients, of which some are not written
// to the letter (RFC 9112 §2.2, §5.2, §6.3). Lines may end in LF alone. A value may go on in the next line and
// have any byte but NUL; those that may not stand there are given as blanks. Equal lengths may be repeated, a
// length beside chunks does not count, and any status of three digits passes.
func (r *Response) ParseLoose(b []byte) (n int, err error) {
	end := headEnd(b)
	if end == 0 {
		return 0, nil
	}
	r.reset()
	r.ContentLength, r.Chunked = -1, false
	line, rest := cutLine(b[:end])
	if err := r.looseStatus(line); err != nil {
		return 0, err
	}
	for len(rest) > 0 {
		if n := r.regularLine(rest); n > 0 {
			rest = rest[n:]
			continue
		}
		if line, rest = cutLine(rest); len(line) == 0 {
			break
		}
		if line[0] == ' ' || line[0] == '\t' {
			if err := r.continues(line); err != nil {
				return 0, err
			}
			continue
		}
		colon := bytes.IndexByte(line, ':')
		if colon <= 0 || !IsToken(line[:colon]) || bytes.IndexByte(line, 0) >= 0 {
			return 0, fmt.Errorf("response head: line %.64q", line)
		}
		r.add(line[:colon:colon], TrimBlanks(printable(line[colon+1:])))
	}
	return end, r.looseFraming()
}

// regularLine adds the header line at the front of b if it follows the grammar, and returns its length or 0. b ends with LF.
func (r *Response) regularLine(b []byte) int {
	colon := span(b, tokenByte)
	if colon == 0 || b[colon] != ':' {
		return 0
	}
	end := textEnd(b, colon+1)
	if b[end] != '\r' || b[end+1] != '\n' {
		return 0
	}
	r.add(b[:colon:colon], TrimBlanks(b[colon+1:end]))
	return end + 2
}

// headEnd is the length of a head with its blank line, 0 if that is not there.
func headEnd(b []byte) int {
	for at := 0; ; {
		i := bytes.IndexByte(b[at:], '\n')
		if i < 0 {
			return 0
		}
		at += i + 1
		switch {
		case at < len(b) && b[at] == '\n':
			return at + 1
		case at+1 < len(b) && b[at] == '\r' && b[at+1] == '\n':
			return at + 2
		}
	}
}

func cutLine(b []byte) (line, rest []byte) {
	i := bytes.IndexByte(b, '\n')
	line, rest = b[:i], b[i+1:]
	return bytes.TrimSuffix(line, []byte{'\r'}), rest
}

func (r *Response) looseStatus(line []byte) error {
	if len(line) < len(statusForm) || string(line[:7]) != "HTTP/1." || line[8] != ' ' || len(line) > len(statusForm) && line[len(statusForm)] != ' ' {
		return fmt.Errorf("response head: status line %.64q", line)
	}
	status, ok := Decimal(line[9:len(statusForm)])
	if !ok || status < 100 {
		return fmt.Errorf("response head: status %q", line[9:len(statusForm)])
	}
	r.Status, r.Minor, r.Reason = int(status), int(line[7]-'0'), nil
	if len(line) > len(statusForm) {
		r.Reason = printable(line[len(statusForm)+1:])
	}
	return nil
}

// printable is b, or a copy with blanks where control bytes were: clients may take a CR for the end of a line.
func printable(b []byte) []byte {
	if textEnd(b, 0) < len(b) {
		b = bytes.Clone(b)
		blankControls(b)
	}
	return b
}

// continues joins a line to the value before it.
func (r *Response) continues(line []byte) error {
	if len(r.list) == 0 {
		return errors.New("response head: it begins with a blank")
	}
	last := &r.list[len(r.list)-1]
	last.Value = TrimBlanks(bytes.Join([][]byte{last.Value, TrimBlanks(printable(line))}, []byte{' '}))
	return nil
}

var errSeveralLengths = errors.New("response head: several lengths")

func (r *Response) looseFraming() error {
	for i := range r.list {
		f := &r.list[i]
		switch len(f.Name) {
		case len("Content-Length"):
			if !f.is("Content-Length") {
				continue
			}
			n, ok := Decimal(f.Value)
			if !ok || r.ContentLength >= 0 && r.ContentLength != n {
				return errSeveralLengths
			}
			r.ContentLength = n
		case len("Transfer-Encoding"):
			if EqualFold(f.Name, "Transfer-Encoding") {
				r.Chunked = ListHas(f.Value, "chunked")
				if !r.Chunked && !EqualFold(f.Value, "identity") {
					return fmt.Errorf("response head: transfer coding %.64q", f.Value)
				}
			}
		}
	}
	if r.Chunked {
		r.ContentLength = -1
	}
	return nil
}
