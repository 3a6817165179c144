package front

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
)

// Whether a body without a Content-Length is compressed depends on how it begins: see [compression.Beginning]. So its head waits
// for the first write, but only within this turn of the loop: a client may need the head before the backend has more to say.

// A pendingHead is the head of such a response.
type pendingHead struct {
	text    []byte // as it is sent without compression
	chunked bool   // the site writes chunks
}

// sendHead sends a response head, or holds it back until its coding is known.
func (v *visit) sendHead(head []byte) {
	e := v.encoding
	if e == nil || e.head == nil {
		v.x.t.Write(head)
		return
	}
	e.head.text = bytes.Clone(head)
	v.w.Loop.Post(func() {
		if v.encoding == e {
			v.releaseHead(compression.Beginning{})
		}
	})
}

// beginningOf decodes the first write without consuming it.
func (v *visit) beginningOf(p []byte) compression.Beginning {
	trial, c := encoding{source: v.encoding.source}, &v.w.compressor
	c.content, _ = trial.unframe(c.content[:0], p)
	b := compression.Beginning{Content: c.content, Complete: trial.source.Done() || trial.source.Trailing()}
	if v.encoding.head.chunked {
		b.Pending = max(trial.source.Left, 0)
	}
	return b
}

// releaseHead decides on the coding, and sends the pending head, if there is one.
func (v *visit) releaseHead(b compression.Beginning) {
	e, c := v.encoding, &v.w.compressor
	if e == nil || e.head == nil {
		return
	}
	head, r := e.head, &c.head
	e.head = nil
	if _, err := r.ParseLoose(head.text); err == nil {
		if fields, coding := v.offer.RespondUnsized(r.Headers(), b); coding != compression.Identity {
			e.stream.Coding = coding
			c.out = append(appendHead(c.out[:0], r.Status, r.Reason, append(fields, chunkedEncoding)), '\r', '\n')
			v.x.t.Write(c.out)
			return
		}
	}
	if v.encoding = nil; head.chunked {
		v.framing = framedBySite
	}
	v.x.t.Write(head.text)
}
