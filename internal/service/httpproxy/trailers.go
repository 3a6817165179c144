package httpproxy

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Trailers are lines that a back end may add to those of the head: what no client may say there may
// stand in no trailer either.

// guards reports whether there is anything that no client may say.
func (h *Handler) guards() bool {
	return h.o.Request != nil || h.o.Forwarded == Exclude || h.o.Forwarded == Inject
}

// trailers are the end of a request whose content comes in chunks.
type trailers struct {
	s    *site
	body http1.Body
	line []byte // that has not ended
}

// pass returns what of p, the next bytes of the content with their frame, is for the back end. It may
// change p.
func (t *trailers) pass(p []byte) []byte {
	kept := p[:0]
	for len(p) > 0 {
		end := bytes.IndexByte(p, '\n') + 1
		if end == 0 {
			end = len(p)
		}
		part := p[:end]
		p = p[end:]
		if !t.body.Trailing() {
			kept = append(kept, t.take(part)...)
			continue
		}
		t.take(part)
		if t.line = append(t.line, part...); part[len(part)-1] != '\n' {
			continue
		}
		if name, _, _ := bytes.Cut(t.line, []byte{':'}); t.s.keeps(name, nil) {
			if len(t.line) > len(part) { // it began in what came before, whose place is taken
				kept = append(bytes.Clone(kept), t.line...)
			} else {
				kept = append(kept, part...)
			}
		}
		t.line = t.line[:0]
	}
	return kept
}

// take has the body see all of p, whose frame is known to be good.
func (t *trailers) take(p []byte) []byte {
	for rest := p; len(rest) > 0; {
		_, n, err := t.body.Next(rest)
		if n == 0 || err != nil {
			break
		}
		rest = rest[n:]
	}
	return p
}
