package front

import (
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
)

// This file applies kz:compression to the response of any site. What a site writes is compressed and sent at once, so
// nothing is ever held back. The visit frames such a body itself, which keeps sendfile and splice away from it.

// An encoding is the state of a response body that is being compressed.
type encoding struct {
	stream   compression.Stream
	source   http1.Body // the framing of what the site writes
	spent    int        // bytes that were compressed since the visit last let others have the loop
	yielding bool       // the site waits for the next turn of the loop
}

// A compressor is a worker's encoder with its scratch memory.
type compressor struct {
	compression.Encoder
	content, out []byte
}

// compressReply compresses the complete response in Reply, if it should be.
func (v *visit) compressReply() {
	r, c := &v.w.res, &v.w.compressor
	length := int64(len(r.Body))
	if r.Length == http1.LengthNone {
		length = declaredLength(r.Fields)
	}
	s := compression.Stream{Coding: v.chooseForReply(length)}
	switch {
	case s.Coding == compression.Identity:
	case v.isHead:
		r.Body, r.Length = nil, http1.LengthNone
	default:
		c.out = s.AppendEnd(c.Append(c.out[:0], &s, r.Body))
		r.Body, r.Length = c.out, http1.LengthSorted
	}
}

// compressStream is compressReply for a body of length bytes that follows by Write. It returns the length to announce.
func (v *visit) compressStream(length int64) int64 {
	coding := v.chooseForReply(length)
	if coding == compression.Identity {
		return length
	}
	v.beginEncoding(coding, &http1.Response{ContentLength: length})
	return -1
}

func (v *visit) chooseForReply(length int64) (coding compression.Coding) {
	if r := &v.w.res; r.via == httpxe.Plain { // else the response is wrapped in another
		r.Fields, coding = v.offer.Respond(r.Status, r.Fields, length)
	}
	return coding
}

// compressResponse is compressStream for the head of a backend. It returns the fields for the client.
func (v *visit) compressResponse(status int, fields []http1.Field) []http1.Field {
	_, chunked := http1.Find(fields, "Transfer-Encoding")
	length := declaredLength(fields)
	fields, coding := v.offer.Respond(status, fields, length)
	if coding == compression.Identity || v.isHead {
		return fields
	}
	v.beginEncoding(coding, &http1.Response{ContentLength: length, Chunked: chunked})
	return append(fields, chunkedEncoding)
}

// declaredLength returns the Content-Length among fields, or -1.
func declaredLength(fields []http1.Field) int64 {
	value, ok := http1.Find(fields, "Content-Length")
	if !ok {
		return -1
	}
	n, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return -1
	}
	return n
}

func (v *visit) beginEncoding(coding compression.Coding, source *http1.Response) {
	if !v.isHead {
		v.encoding = &encoding{stream: compression.Stream{Coding: coding}, source: source.Body()}
		v.framing = framedByUs
	}
}

// writeCompressed is Write for a body with an encoding.
func (v *visit) writeCompressed(p []byte) {
	e, c := v.encoding, &v.w.compressor
	c.content, p = e.unframe(c.content[:0], p)
	c.out = c.Append(c.out[:0], &e.stream, c.content)
	switch {
	case e.source.Done():
		v.endEncoding(c.out, lastChunk)
	case e.source.Trailing(): // the trailers and the blank line pass as they are
		v.endEncoding(c.out, lastChunk[:3])
		v.Write(p)
	case len(c.out) > 0:
		v.writeChunk(c.out)
		v.wrote(len(c.out))
		v.shareLoop(len(c.content))
	}
}

// unframe appends the content in p to dst. It stops in front of the trailers, and returns them as rest.
func (e *encoding) unframe(dst, p []byte) (content, rest []byte) {
	for len(p) > 0 && !e.source.Done() && !e.source.Trailing() {
		step := p
		if e.source.Left == 0 { // this may be the last chunk, behind which Next would take the trailers too
			step = p[:1]
		}
		data, n, err := e.source.Next(step)
		if err != nil { // the site has checked the framing
			panic(err)
		}
		dst, p = append(dst, data...), p[n:]
	}
	return dst, p
}

// endEncoding sends the last compressed bytes, the end of their stream, and then tail. It does not wait for End, which
// in full duplex comes only after the request body.
func (v *visit) endEncoding(last, tail []byte) {
	c := &v.w.compressor
	c.out = v.encoding.stream.AppendEnd(last)
	v.writeChunk(c.out)
	v.x.t.Write(tail)
	v.encoding, v.framing = nil, framedBySite
	v.wrote(len(c.out))
}

// finishEncoding completes a compressed body whose site has announced neither a length nor chunks.
func (v *visit) finishEncoding() {
	if v.encoding != nil {
		v.endEncoding(v.w.compressor.out[:0], lastChunk)
	}
}

// shareLoop accounts for n compressed bytes, and has the site wait for the next turn after each piece. Backpressure
// would not stop it: the client of a body that compresses well is never slow.
func (v *visit) shareLoop(n int) {
	e := v.encoding
	if e.spent += n; e.spent < compression.PieceBytes || e.yielding {
		return
	}
	e.yielding = true
	v.w.Loop.Post(func() {
		if e.spent, e.yielding = 0, false; v.encoding == e && !v.Over() {
			v.drained()
		}
	})
}

// IsYielding is for [session.IsYielding].
func (v *visit) IsYielding() bool {
	return v.encoding != nil && v.encoding.yielding && !v.x.t.Over() && (v.pacer == nil || v.pacer.tokens > 0)
}

// A KeptEncoding is the snapshot of an encoding.
type KeptEncoding struct {
	Stream compression.Stream
	Source http1.KeptBody
}

func (e *encoding) keep() *KeptEncoding {
	if e == nil {
		return nil
	}
	return &KeptEncoding{e.stream, e.source.Keep()}
}

func (k *KeptEncoding) restore(v *visit) {
	if k != nil {
		v.encoding, v.framing = &encoding{stream: k.Stream, source: k.Source.Body()}, framedByUs
	}
}
