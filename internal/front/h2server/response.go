package h2server

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// maxDataPayload is the largest DATA payload that the server sends. With its header, such a frame fills one TLS record.
const maxDataPayload = http2.MinFrame - http2.HeaderLen

// writeResponse translates the next bytes of an HTTP/1.1 response into frames.
func (s *Stream) writeResponse(p []byte) {
	for len(p) > 0 && s.response == responseAwaited {
		if len(s.partialHead) > 0 {
			s.partialHead = append(s.partialHead, p...)
			p = s.partialHead
		}
		r := &s.c.w.response
		n, err := r.ParseLoose(p) // parse leniently, since HTTP/1.1 clients would get this head unchecked
		switch {
		case err != nil:
			s.reset(http2.InternalError)
			return
		case n == 0:
			if len(s.partialHead) == 0 {
				s.partialHead = append(s.partialHead, p...)
			}
			return
		}
		s.respond(r)
		s.partialHead, p = nil, p[n:]
	}
	if s.response == responseStreaming {
		s.writeBody(p)
	}
}

// WriteHead sends a response head without formatting it as HTTP/1.1 text first. If it reports false, the caller must
// format the head and use Write.
func (s *Stream) WriteHead(status int, fields []http1.Field) bool {
	r := &s.c.w.response
	if !s.isOpen() || s.response != responseAwaited || len(s.partialHead) > 0 || !r.Set(status, fields) {
		return false
	}
	s.respond(r)
	return true
}

// respond sends the response head r. If r cannot be expressed in HTTP/2 or gRPC, it sends a reset or a gRPC status.
func (s *Stream) respond(r *http1.Response) {
	switch {
	case r.Status == 101, // HTTP/2 has no Upgrade
		r.Status == 401 && r.HasConnectionAuth("WWW-Authenticate"): // NTLM and the like authenticate a whole connection
		s.reset(http2.HTTP11Required)
	case !s.isGRPC || !s.translateError(r):
		s.sendHead(r)
	}
}

// sendHead sends the head of a final or interim response.
func (s *Stream) sendHead(r *http1.Response) {
	if r.Status >= 200 {
		s.response = responseStreaming
		if rejectsBody := s.isInBody && r.Status >= 400; !rejectsBody {
			s.c.pacer.refund()
		}
		if !s.isHead {
			s.body = r.Body()
			s.body.AllowLongTrailers()
		}
	}
	isLast := s.response == responseStreaming && s.body.Done()
	out, start := http2.BeginBlock(s.c.buffer(), &s.c.noTable)
	s.c.wrote(http2.FinishBlock(http2.AppendResponse(out, r), start, s.id, isLast))
	if isLast {
		s.onResponseSent()
	}
}

// writeBody decodes the next bytes of the response body and sends them. If p completes the body, its last data is sent
// in the same frame as END_STREAM.
func (s *Stream) writeBody(p []byte) {
	var last []byte
	for len(p) > 0 && !s.body.Done() {
		data, n, err := s.body.Next(p)
		if err != nil {
			s.reset(http2.InternalError)
			return
		}
		if len(data) > 0 {
			s.sendBody(last, false)
			last, s.chunkTail = data, s.chunkTail[:0]
		} else {
			s.chunkTail = append(s.chunkTail, p[:n]...)
		}
		p = p[n:]
	}
	if s.body.Done() {
		s.trailerBlock = trailersIn(s.chunkTail)
	}
	s.sendBody(last, s.body.Done())
}

// trailersIn returns the trailers of a chunked body as a header block, or nil if there are none. ending is everything
// after the data of the last chunk.
func trailersIn(ending []byte) []byte {
	ending = bytes.TrimPrefix(ending, []byte("\r\n"))
	_, lines, _ := bytes.Cut(ending, []byte("\n"))
	if lines = bytes.TrimSuffix(lines, []byte("\r\n")); len(lines) == 0 {
		return nil
	}
	return http2.AppendTrailers(nil, lines)
}

// sendBody sends body data, and queues what flow control does not admit yet. end marks the last data of the response.
func (s *Stream) sendBody(p []byte, end bool) {
	if s.hasEnded() || len(p) == 0 && !end {
		return
	}
	if end {
		s.response = responseWritten
	}
	if s.out.len() == 0 && len(s.c.waiting) == 0 {
		p = p[s.sendFrames(p, len(p)):]
		if len(p) == 0 && (!end || s.response == responseSent) {
			return
		}
	}
	s.out.add(p)
	s.c.queued += len(p)
	if s.out.len() > cmp.Or(s.limit, defaultLimit) {
		s.closeErr = errSlow
		s.reset(http2.EnhanceYourCalm)
		return
	}
	if s.sendDeadline.IsZero() {
		s.restartSendTimeout()
	}
	if s.out.len() > s.highWaterMark() {
		s.backlog = backlogOver
	}
	s.schedule()
	s.c.send()
}

// sendFrames sends as much of p as the flow-control windows allow, up to maxBytes bytes, and returns the number sent.
// If that completes the response, it also ends the stream.
func (s *Stream) sendFrames(p []byte, maxBytes int) (sent int) {
	for c := s.c; !c.t.Congested() && s.response != responseSent; {
		n := int(min(int64(len(p)-sent), int64(maxBytes-sent), s.sendWindow, c.window, maxDataPayload))
		end := s.response == responseWritten && sent+max(n, 0) == len(p)
		if n <= 0 && (!end || len(p) > sent) {
			break
		}
		n = max(n, 0)
		h := http2.Header{Length: n, Type: http2.Data, Stream: s.id}
		if end && s.trailerBlock == nil {
			h.Flags = http2.EndStream
		}
		out := c.buffer()
		if n > 0 || s.trailerBlock == nil {
			out = append(h.Append(out), p[sent:sent+n]...)
		}
		if end && s.trailerBlock != nil {
			block, start := http2.BeginBlock(out, &c.noTable)
			out = http2.FinishBlock(append(block, s.trailerBlock...), start, s.id, true)
		}
		c.wrote(out)
		sent, c.lastWriter = sent+n, s.id
		s.confirmingProbe = c.probesSent + 1
		s.sendWindow -= int64(n)
		c.window -= int64(n)
		c.strain = max(c.strain-2, 0) // allows for the WINDOW_UPDATE frames that this data will cause
		if end {
			s.onResponseSent()
		}
	}
	return sent
}

// onResponseSent is called when END_STREAM has been written.
func (s *Stream) onResponseSent() {
	s.c.strain = max(s.c.strain-1, 0)
	s.markSent()
	if s.state == streamClosing {
		s.finish()
	}
}

// schedule adds the stream to the connection's send queue if it has something that it may send.
func (s *Stream) schedule() {
	hasData, hasOnlyEnd := s.out.len() > 0 && s.sendWindow > 0, s.out.len() == 0 && s.response == responseWritten
	if !s.isScheduled && (hasData || hasOnlyEnd) {
		s.isScheduled = true
		s.c.waiting = append(s.c.waiting, s)
	}
}

// send sends one frame for each waiting stream, round-robin, until the connection's window or socket is full.
func (c *Conn) send() {
	for len(c.waiting) > 0 && !c.ended && !c.t.Congested() {
		s := c.waiting[0]
		if c.window <= 0 && s.out.len() > 0 {
			return
		}
		c.waiting = slices.Delete(c.waiting, 0, 1)
		s.isScheduled = false
		if s.response == responseSent {
			continue
		}
		n := s.sendFrames(s.out.head(), maxDataPayload)
		if s.hasEnded() {
			continue
		}
		s.out.consume(n)
		c.queued -= n
		s.restartSendTimeout()
		if s.backlog == backlogOver && s.out.len() <= s.highWaterMark()/2 {
			s.backlog = backlogDrained
			c.touch(s)
		}
		s.schedule()
	}
}

// remove forgets a stream that has ended.
func (c *Conn) remove(s *Stream) {
	if i := slices.Index(c.streams, s); i >= 0 {
		c.streams = slices.Delete(c.streams, i, i+1)
	}
}
