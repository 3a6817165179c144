package sse

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/wsproto/wse"
)

// AppendData appends one message as an event. The bytes are what every subscriber
// gets: encode once, share.
func AppendData(dst, message []byte) []byte {
	return append(appendDataLines(dst, message), '\n')
}

// appendDataLines splits at LF, CR and CRLF: each ends a line for a browser. A
// line end at the end of p yields an empty last line. Clients take one blank
// behind the colon away, so a line that begins with one gets another.
func appendDataLines(dst, p []byte) []byte {
	for more := true; more; {
		var lines []byte
		if lines, p, more = bytes.Cut(p, []byte{'\n'}); more {
			lines = bytes.TrimSuffix(lines, []byte{'\r'})
		}
		for another := true; another; {
			var line []byte
			line, lines, another = bytes.Cut(lines, []byte{'\r'})
			dst = append(dst, "data:"...)
			if len(line) > 0 && line[0] == ' ' {
				dst = append(dst, ' ')
			}
			dst = append(append(dst, line...), '\n')
		}
	}
	return dst
}

// AppendID appends the line that names the place of an event, by which a browser comes back. The event follows.
func AppendID(dst []byte, name string) []byte {
	return append(append(append(dst, "id:"...), name...), '\n')
}

// AppendGap appends an event that says that others are missing, and for how many milliseconds the client was away.
func AppendGap(dst []byte, away int64) []byte {
	return append(strconv.AppendInt(append(dst, "event:gap\ndata:"...), away, 10), '\n', '\n')
}

// AppendLocation appends the first event of a new session: the URL under which
// it can be resumed.
func AppendLocation(dst, url []byte) []byte {
	return append(appendLocation(dst, url), '\n')
}

// AppendReconnect appends the event that makes the client come back at once,
// to the session's URL; with a location in one event to that one.
func AppendReconnect(dst, location []byte) []byte {
	if len(location) > 0 {
		dst = appendLocation(dst, location)
	}
	return append(dst, "reconnect\n\n"...)
}

// appendLocation appends the line; line ends in the URL become blanks.
func appendLocation(dst, url []byte) []byte {
	dst = append(dst, "location:"...)
	for _, c := range url {
		if c == '\n' || c == '\r' {
			c = ' '
		}
		dst = append(dst, c)
	}
	return append(dst, '\n')
}

// AppendKeepAlive appends the comment that keeps an idle stream open.
func AppendKeepAlive(dst []byte) []byte { return append(dst, ":\n\n"...) }

// CloseRetry is the delay in milliseconds that a closing server asks for, so
// that EventSource clients do not hammer it.
const CloseRetry = 60000

// AppendRetry appends a retry event.
func AppendRetry(dst []byte, milliseconds int64) []byte {
	return append(strconv.AppendInt(append(dst, "retry:"...), milliseconds, 10), '\n', '\n')
}

// AppendBlockPadding appends the comment of 4093 spaces that .kbp wants after
// each flush.
func AppendBlockPadding(dst []byte) []byte { return appendComment(dst, 4096) }

// AppendPadding appends one comment that pads a body, of which written bytes
// are out already, to total bytes (.kp). With less than a comment to pad it
// appends nothing.
func AppendPadding(dst []byte, written, total int) []byte {
	if total-written < len(":\n\n") {
		return dst
	}
	return appendComment(dst, total-written)
}

func appendComment(dst []byte, n int) []byte {
	dst = wse.AppendRepeated(append(dst, ':'), " ", n-len(":\n\n"))
	return append(dst, '\n', '\n')
}
