package http1

import "github.com/kzfast/kzfast/internal/util/checked"

// HTTP/2 has already split a request head into fields. The functions in this file let it skip parsing the text again.

// A Line holds the byte lengths of a header line of the form "Name: value\r\n". The name must be a token, and the value
// must satisfy [IsPlainValue].
type Line struct{ NameLen, Len uint32 }

// IsPlainValue reports whether a parser reads a header value exactly as it was written: it is valid, and has no blanks
// around it.
func IsPlainValue(value []byte) bool {
	return len(value) == 0 || value[0] > ' ' && value[len(value)-1] > ' ' && textEnd(value, 0) == len(value)
}

// ParseLines is a faster [Request.Parse] for a head that consists of a request line, these header lines, and the empty
// line. It reports false if the head is invalid or reaches a limit, and the caller must then use Parse.
func (r *Request) ParseLines(head []byte, lines []Line, lim Limits) bool {
	if checked.Enabled {
		checked.InspectInput(head)
	}
	if lim = lim.withDefaults(); len(lines) == 0 || len(lines) > lim.MaxHeaders || len(head) >= lim.MaxBytes {
		return false
	}
	r.reset()
	n, err := r.requestLine(head, &lim)
	if n == 0 || err != nil {
		return false
	}
	rest := head[n:]
	for _, l := range lines {
		end := l.Len - 2
		r.add(rest[:l.NameLen:l.NameLen], rest[l.NameLen+2:end:end])
		rest = rest[l.Len:]
	}
	return string(rest) == "\r\n" && r.finish() == nil
}

// Set fills r as if [Response.ParseLoose] had parsed a head with that status and these fields, whose bytes r borrows.
// It reports false if ParseLoose would change or reject any of them.
func (r *Response) Set(status int, fields []Field) bool {
	r.reset()
	r.Status, r.Reason, r.Minor, r.ContentLength, r.Chunked = status, nil, 1, -1, false
	for i := range fields {
		f := &fields[i]
		if !IsToken(f.Name) || !IsPlainValue(f.Value) {
			return false
		}
		r.add(f.Name, f.Value)
	}
	return status >= 100 && status <= 999 && r.looseFraming() == nil
}
