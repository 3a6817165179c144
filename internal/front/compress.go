package front

import (
	"bytes"
	"strconv"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/headers"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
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

// negotiateCompression reads which encodings the client accepts. A Range header may refer to a body that the gateway
// has compressed, which the handler cannot know. In that case the handler is asked for the whole body, unless the
// request can be retried without the range later.
func (rc *requestContext) negotiateCompression(req *request) {
	rc.offer = compression.Negotiate(req.Head.Headers(), rc.http10)
	if !rc.offer.AmbiguousRange {
		return
	}
	if rc.IsRetry() || !req.CanRetry() {
		rc.offer.AskForWhole(req.Head.Headers())
	}
}

// RejectsRange reports whether a backend's range response must be discarded, because the client's offsets may refer to
// the body as the gateway compresses it. The caller then releases the backend, and calls RetryWithoutRange.
func (rc *requestContext) RejectsRange(status int, fields []http1.Field) bool {
	return rc.offer.RejectsRange(status, fields)
}

// RetryWithoutRange serves the request again without its Range header, to get the whole body. It aborts the response if
// no retry is possible.
func (rc *requestContext) RetryWithoutRange() {
	x := rc.x
	if !rc.mayRetry() { // A retry is impossible, for example, if a binary upgrade has closed the listener.
		rc.Cut()
		return
	}
	rc.recycle(session.ByServer)
	x.rc = nil
	x.admission.retries++
	x.resume()
}

// ReplyCoding returns the Content-Encoding that the gateway would apply to a 200 response with these headers and this
// body length. A handler that has a precompressed copy may send that instead.
func (rc *requestContext) ReplyCoding(fields []http1.Field, length int64) compression.Coding {
	c := &rc.w.compressor
	c.fields = rc.route.HandlerResponse.Apply(append(c.fields[:0], fields...), headers.Login{})
	coding, _ := rc.offer.Choose(200, c.fields, length)
	return coding
}

// compressReply compresses the body of a response that the handler has supplied in one piece, if the response
// qualifies.
func (rc *requestContext) compressReply() {
	r, c := &rc.w.res, &rc.w.compressor
	length := int64(len(r.Body))
	if r.Length == http1.LengthNone {
		length = declaredLength(r.Fields)
	}
	s := compression.Stream{Coding: rc.chooseForReply(length)}
	switch {
	case s.Coding == compression.Identity:
	case rc.isHead:
		r.Body, r.Length = nil, http1.LengthNone
	default:
		c.out = s.AppendEnd(c.Append(c.out[:0], &s, r.Body))
		rc.w.chargeCompression(len(r.Body))
		r.Body, r.Length = c.out, http1.LengthSorted
	}
}

// compressStream decides whether to compress a body of length bytes that the handler will stream. It returns the
// Content-Length to send, or -1 for none.
func (rc *requestContext) compressStream(length int64) int64 {
	coding := rc.chooseForReply(length)
	if coding == compression.Identity {
		return length
	}
	rc.beginEncoding(coding, &http1.Response{ContentLength: length})
	rc.yieldIfBusy()
	return -1
}

func (rc *requestContext) chooseForReply(length int64) (coding compression.Coding) {
	r := &rc.w.res
	r.Fields, coding = rc.offer.Respond(r.Status, r.Fields, length)
	if _, encoded := http1.Find(r.Fields, "Content-Encoding"); encoded {
		// The route's header rules may have replaced the handler's Vary.
		r.Fields = compression.AddVary(r.Fields)
	}
	return coding
}

// compressResponse decides from a backend's response head whether to compress the body. It returns the headers to send
// to the client.
func (rc *requestContext) compressResponse(status int, fields []http1.Field) []http1.Field {
	_, chunked := http1.Find(fields, "Transfer-Encoding")
	length := declaredLength(fields)
	source := http1.Response{ContentLength: length, Chunked: chunked}
	if length < 0 && !rc.isHead {
		if coding, _ := rc.offer.Choose(status, fields, length); coding != compression.Identity {
			rc.beginEncoding(coding, &source)
			rc.encoding.head = &pendingHead{chunked: chunked}
			if !chunked {
				fields = append(fields, chunkedEncoding)
			}
			return compression.AddVary(fields)
		}
	}
	fields, coding := rc.offer.Respond(status, fields, length)
	if coding == compression.Identity || rc.isHead {
		return fields
	}
	rc.beginEncoding(coding, &source)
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

func (rc *requestContext) beginEncoding(coding compression.Coding, source *http1.Response) {
	if !rc.isHead {
		rc.encoding = &encoding{stream: compression.Stream{Coding: coding}, source: source.Body()}
		rc.framing = framedByChunks
	}
}

// writeCompressed compresses and sends the body bytes p, or buffers them while the event loop's shared compressor is
// busy.
func (rc *requestContext) writeCompressed(p []byte) {
	if !rc.postponeWrite(p) {
		rc.compress(p)
	}
}

func (rc *requestContext) compress(p []byte) {
	e, c := rc.encoding, &rc.w.compressor
	c.input, p = e.unframe(c.input[:0], p)
	c.out = c.AppendNext(c.out[:0], &e.stream, &e.history, c.input)
	rc.w.chargeCompression(len(c.input))
	switch {
	case e.source.Done():
		rc.endEncoding(c.out, lastChunk)
	case e.source.Trailing(): // The trailers and the final blank line are forwarded unchanged.
		rc.endEncoding(c.out, lastChunk[:3])
		rc.Write(p)
	case len(c.out) > 0:
		rc.writeChunk(c.out)
		rc.wrote(len(c.out))
		if len(c.input) > cheapWrite {
			rc.yieldIfBusy()
		}
	}
}

// unframe appends the body bytes in p to dst without their chunk framing. It stops at the trailers, and returns them as
// rest.
func (e *encoding) unframe(dst, p []byte) (body, rest []byte) {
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
func (rc *requestContext) endEncoding(last, tail []byte) {
	c := &rc.w.compressor
	c.out = rc.encoding.stream.AppendEnd(last)
	rc.writeChunk(c.out)
	rc.x.t.Write(tail)
	rc.encoding, rc.framing = nil, framedByHandler
	rc.wrote(len(c.out))
}

// flushEncoding sends any held-back response headers and buffered writes now, even if the shared compressor is busy.
func (rc *requestContext) flushEncoding() {
	rc.releaseHead(compression.Beginning{})
	if e := rc.encoding; e != nil && !e.ended {
		rc.flushBacklog()
		if rc.encoding == nil { // The flush has ended the body, so wake the handler, which the compressor no longer will.
			rc.wakeIn(0)
		}
	}
}

// finishBody terminates a response body for which the handler has supplied neither a length nor chunk framing.
func (rc *requestContext) finishBody() {
	rc.releaseHead(compression.Beginning{Complete: true})
	rc.flushBacklog()
	switch {
	case rc.encoding != nil:
		rc.endEncoding(rc.w.compressor.out[:0], lastChunk)
	case rc.framing == framedByChunks:
		rc.x.t.Write(lastChunk)
		rc.framing = framedByHandler
	}
}

// An EncodingSnapshot is the snapshot of a response body's compression state, for a binary upgrade.
type EncodingSnapshot struct {
	Stream compression.Stream
	Source http1.KeptBody
}

func (e *encoding) snapshot() *EncodingSnapshot {
	if e == nil {
		return nil
	}
	return &EncodingSnapshot{e.stream, e.source.Keep()}
}

func (k *EncodingSnapshot) restore(rc *requestContext) {
	if k != nil {
		rc.encoding, rc.framing = &encoding{stream: k.Stream, source: k.Source.Body()}, framedByChunks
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
func (rc *requestContext) sendHead(head []byte) {
	e := rc.encoding
	if e == nil || e.head == nil {
		rc.x.t.Write(head)
		return
	}
	e.head.text = bytes.Clone(head)
	rc.w.Loop.Post(func() {
		if rc.encoding == e {
			rc.releaseHead(compression.Beginning{})
		}
	})
}

// beginningOf classifies p, the first bytes of a response body, for the decision whether to compress. It does not
// consume p.
func (rc *requestContext) beginningOf(p []byte) compression.Beginning {
	trial, c := encoding{source: rc.encoding.source}, &rc.w.compressor
	c.input, _ = trial.unframe(c.input[:0], p)
	b := compression.Beginning{Content: c.input, Complete: trial.source.Done() || trial.source.Trailing()}
	if rc.encoding.head.chunked {
		b.Pending = max(trial.source.Left, 0)
	}
	return b
}

// releaseHead sends the held-back response headers, if any. b describes the start of the body, and decides whether it
// is compressed.
func (rc *requestContext) releaseHead(b compression.Beginning) {
	e, c := rc.encoding, &rc.w.compressor
	if e == nil || e.head == nil {
		return
	}
	head, r := e.head, &c.head
	e.head = nil
	if _, err := r.ParseLoose(head.text); err == nil {
		if fields, coding := rc.offer.RespondUnsized(r.Headers(), b); coding != compression.Identity {
			e.stream.Coding = coding
			c.out = append(appendHead(c.out[:0], r.Status, r.Reason, append(fields, chunkedEncoding)), '\r', '\n')
			rc.x.t.Write(c.out)
			return
		}
	}
	rc.encoding = nil
	if head.chunked {
		rc.framing = framedByHandler
	}
	rc.x.t.Write(head.text)
}
