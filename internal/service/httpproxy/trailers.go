package httpproxy

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
)

// A backend may merge trailers into the request's header, so a field that is dropped from the header is dropped from
// the trailers too.

// trailers filters the trailer fields of a chunked request body.
type trailers struct {
	s      *acceptHandler
	owners []*session.Route // owners are the other routes whose reserved headers apply to the request.
	body   http1.Body
	line   []byte // line buffers an incomplete trailer line.
}

// filter returns p, the next bytes of the chunked body, without the forbidden trailers. It may modify p.
func (t *trailers) filter(p []byte) []byte {
	n := t.takeChunks(p)
	out, p := p[:n], p[n:]
	for len(p) > 0 {
		end := min(t.body.Ahead(), len(p))
		if end == 0 {
			end = bytes.IndexByte(p, '\n') + 1
		}
		if end == 0 {
			end = len(p)
		}
		part := p[:end]
		p = p[end:]
		if !t.body.Trailing() {
			out = append(out, t.advance(part)...)
			continue
		}
		t.advance(part)
		if t.line = append(t.line, part...); part[len(part)-1] != '\n' {
			continue
		}
		if name, _, _ := bytes.Cut(t.line, []byte{':'}); t.isForwarded(http1.TrimBlanks(name)) {
			if len(t.line) > len(part) { // The line began in an earlier read, so it does not fit into p.
				out = append(bytes.Clone(out), t.line...)
			} else {
				out = append(out, part...)
			}
		}
		t.line = t.line[:0]
	}
	return out
}

// takeChunks advances the chunk parser to the end of the last chunk data in p, and returns that offset. No trailer can
// precede it.
func (t *trailers) takeChunks(p []byte) (n int) {
	for {
		before := t.body
		data, m, _ := t.body.Next(p[n:])
		if len(data) == 0 {
			t.body = before
			return n
		}
		n += m
	}
}

// isForwarded reports whether the trailer with this name is forwarded. Fields that route or frame a request never are
// (RFC 9110 §6.5.1).
func (t *trailers) isForwarded(name []byte) bool {
	isReserved := slices.ContainsFunc(t.s.h.o.Reserved, func(reserved string) bool { return headers.Alike(name, reserved) })
	isReserved = isReserved || slices.ContainsFunc(t.owners, func(o *session.Route) bool { return o.Options.Reserves != nil && o.Options.Reserves(name) })
	isReserved = isReserved || t.s.h.o.Forwarded != mode.Ignore && headers.DescribesClient(name)
	return !isReserved && t.s.h.selection.Forwards(name, nil) && !headers.MayNameHost(name) && !http1.IsOneOf(name, "Host", "Content-Length", "Transfer-Encoding")
}

// onBodyError aborts a response whose chunked body cannot be parsed. That counts against the backend's health, unless
// its trailers merely exceed our limit.
func (c *connection) onBodyError(err error) {
	if !errors.Is(err, http1.ErrTrailersTooLarge) {
		c.fail(err)
		return
	}
	if c.h.logs.First("trailers", time.Now()) {
		c.h.o.Logger.Warn("response cut at a limit", "backend", c.backend.upstream.Summary().URI, "err", err,
			"remedy", "the limit is fixed: have the backend send the data in headers or in the body")
	}
	c.abort(err)
}

// advance advances the chunk parser over p, whose framing is already validated, and returns p.
func (t *trailers) advance(p []byte) []byte {
	for rest := p; len(rest) > 0; {
		_, n, err := t.body.Next(rest)
		if n == 0 || err != nil {
			break
		}
		rest = rest[n:]
	}
	return p
}
