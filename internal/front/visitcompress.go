package front

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// This file compresses the responses of HTTP handlers (kz:compression). Each write is compressed and sent without
// waiting for more. Such a body is chunked here, so it cannot use sendfile or splice.

// An encoding is the state of a response body that is being compressed.
type encoding struct {
	stream  compression.Stream
	history compression.History
	source  http1.Body // source parses the framing of the bytes that the handler writes.
	// head holds the response headers until it is decided whether to compress. It is nil afterwards.
	head *pendingHead

	yielding bool            // The response is queued for the event loop's shared compressor.
	backlog  *buffers.Buffer // backlog holds the writes that wait to be compressed, or is nil.
	taken    int             // taken is how many bytes of the backlog have been compressed.
	ended    bool            // The handler has called End, which takes effect after the backlog.
}

// negotiateCompression reads which encodings the client accepts. If a Range might refer to compressed bytes and no
// retry is possible, it asks the handler for the whole body instead.
func (v *visit) negotiateCompression(req *request) {
	v.offer = compression.Negotiate(req.Head.Headers(), v.http10)
	if !v.offer.AmbiguousRange {
		return
	}
	if v.IsRetry() || !req.CanRetry() {
		v.offer.AskForWhole(req.Head.Headers())
	}
}

// RejectsRange reports whether a backend's range response must be discarded, because the client's offsets may refer to
// the body as the gateway compresses it. The caller then releases the backend, and calls RetryWithoutRange.
func (v *visit) RejectsRange(status int, fields []http1.Field) bool {
	return v.offer.RejectsRange(status, fields)
}

// RetryWithoutRange serves the request again without its Range header, to get the whole body. It aborts the response if no
// retry is possible.
func (v *visit) RetryWithoutRange() {
	x := v.x
	if !v.mayRetry() { // This happens if a binary upgrade has removed the port.
		v.Cut()
		return
	}
	v.recycle(session.ByServer)
	x.visit = nil
	x.admission.retries++
	x.resume()
}

// ReplyCoding returns the Content-Encoding that the gateway would apply to a 200 response with these headers and this
// body length. A handler that has a precompressed copy may send that instead.
func (v *visit) ReplyCoding(fields []http1.Field, length int64) compression.Coding {
	if v.w.res.via != httpxe.Plain {
		return compression.Identity
	}
	c := &v.w.compressor
	c.fields = v.route.SiteResponse.Apply(append(c.fields[:0], fields...), headers.Login{})
	coding, _ := v.offer.Choose(200, c.fields, length)
	return coding
}

// compressReply compresses the body of a response that the handler has supplied in one piece, if the response
// qualifies.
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
		v.w.chargeCompression(len(r.Body))
		r.Body, r.Length = c.out, http1.LengthSorted
	}
}

// compressStream decides whether to compress a body of length bytes that the handler will stream. It returns the
// Content-Length to send, or -1 for none.
func (v *visit) compressStream(length int64) int64 {
	coding := v.chooseForReply(length)
	if coding == compression.Identity {
		return length
	}
	v.beginEncoding(coding, &http1.Response{ContentLength: length})
	v.yieldIfBusy()
	return -1
}

func (v *visit) chooseForReply(length int64) (coding compression.Coding) {
	if r := &v.w.res; r.via == httpxe.Plain { // A response that is wrapped in the body of another is not compressed.
		r.Fields, coding = v.offer.Respond(r.Status, r.Fields, length)
		if _, encoded := http1.Find(r.Fields, "Content-Encoding"); encoded {
			// The route's header rules may have replaced the handler's Vary.
			r.Fields = compression.AddVary(r.Fields)
		}
	}
	return coding
}

// compressResponse decides from a backend's response head whether to compress the body. It returns the headers to send
// to the client.
func (v *visit) compressResponse(status int, fields []http1.Field) []http1.Field {
	_, chunked := http1.Find(fields, "Transfer-Encoding")
	length := declaredLength(fields)
	source := http1.Response{ContentLength: length, Chunked: chunked}
	if length < 0 && !v.isHead {
		if coding, _ := v.offer.Choose(status, fields, length); coding != compression.Identity {
			v.beginEncoding(coding, &source)
			v.encoding.head = &pendingHead{chunked: chunked}
			if !chunked {
				fields = append(fields, chunkedEncoding)
			}
			return compression.AddVary(fields)
		}
	}
	fields, coding := v.offer.Respond(status, fields, length)
	if coding == compression.Identity || v.isHead {
		return fields
	}
	v.beginEncoding(coding, &source)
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

// writeCompressed compresses and sends the body bytes p, or buffers them while the event loop's shared compressor is
// busy.
func (v *visit) writeCompressed(p []byte) {
	if !v.postponeWrite(p) {
		v.compress(p)
	}
}

func (v *visit) compress(p []byte) {
	e, c := v.encoding, &v.w.compressor
	c.content, p = e.unframe(c.content[:0], p)
	c.out = c.AppendNext(c.out[:0], &e.stream, &e.history, c.content)
	v.w.chargeCompression(len(c.content))
	switch {
	case e.source.Done():
		v.endEncoding(c.out, lastChunk)
	case e.source.Trailing(): // The trailers and the final blank line are forwarded unchanged.
		v.endEncoding(c.out, lastChunk[:3])
		v.Write(p)
	case len(c.out) > 0:
		v.writeChunk(c.out)
		v.wrote(len(c.out))
		if len(c.content) > cheapWrite {
			v.yieldIfBusy()
		}
	}
}

// unframe appends the body bytes in p to dst without their chunk framing. It stops at the trailers, and returns them as
// rest.
func (e *encoding) unframe(dst, p []byte) (content, rest []byte) {
	for len(p) > 0 && !e.source.Done() && !e.source.Trailing() {
		step := p
		if e.source.Left == 0 { // Go byte by byte between chunks, or Next would consume the trailers after the last one.
			step = p[:1]
		}
		data, n, err := e.source.Next(step)
		if err != nil { // This cannot happen, because the handler has validated the framing.
			panic(err)
		}
		dst, p = append(dst, data...), p[n:]
	}
	return dst, p
}

// endEncoding ends the compressed stream with the bytes in last, and then sends tail unchanged. It does not wait for
// the handler to call End, which in full duplex happens only after the request body.
func (v *visit) endEncoding(last, tail []byte) {
	c := &v.w.compressor
	c.out = v.encoding.stream.AppendEnd(last)
	v.writeChunk(c.out)
	v.x.t.Write(tail)
	v.encoding, v.framing = nil, framedBySite
	v.wrote(len(c.out))
}

// flushEncoding sends any held-back response headers and buffered writes now, even if the shared compressor is busy.
func (v *visit) flushEncoding() {
	v.releaseHead(compression.Beginning{})
	if e := v.encoding; e != nil && !e.ended {
		v.flushBacklog()
		if v.encoding == nil { // The body has ended, so the compressor's queue will not wake the handler.
			v.wakeIn(0)
		}
	}
}

// finishBody terminates a response body for which the handler has supplied neither a length nor chunk framing.
func (v *visit) finishBody() {
	v.releaseHead(compression.Beginning{Complete: true})
	v.flushBacklog()
	switch {
	case v.encoding != nil:
		v.endEncoding(v.w.compressor.out[:0], lastChunk)
	case v.framing == framedByUs:
		v.x.t.Write(lastChunk)
		v.framing = framedBySite
	}
}

// A KeptEncoding is the snapshot of a response body's compression state, for a binary upgrade.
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

// The first bytes of a body without a Content-Length decide whether it is compressed: see [compression.Beginning]. So
// the response headers wait for the first write, but only during the current event loop iteration, because a client may
// need them before the backend sends more.

// A pendingHead is a response head that is held back until the first bytes of the body show whether to compress it.
type pendingHead struct {
	text    []byte // text is the response head to send if the body stays uncompressed.
	chunked bool   // The handler writes the body in chunked encoding.
}

// sendHead sends the status line and headers, or holds them back until it is decided whether to compress the body.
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

// beginningOf classifies p, the first bytes of a response body, for the decision whether to compress. It does not
// consume p.
func (v *visit) beginningOf(p []byte) compression.Beginning {
	trial, c := encoding{source: v.encoding.source}, &v.w.compressor
	c.content, _ = trial.unframe(c.content[:0], p)
	b := compression.Beginning{Content: c.content, Complete: trial.source.Done() || trial.source.Trailing()}
	if v.encoding.head.chunked {
		b.Pending = max(trial.source.Left, 0)
	}
	return b
}

// releaseHead sends the held-back response headers, if any. b describes the start of the body, and decides whether it
// is compressed.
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
	v.encoding = nil
	if head.chunked {
		v.framing = framedBySite
	}
	v.x.t.Write(head.text)
}
