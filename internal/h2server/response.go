package h2server

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// mostContent is what a frame carries, so that it fills a record of TLS.
const mostContent = http2.MinFrame - http2.HeaderLen

// answer takes a part of an HTTP/1.1 response.
func (s *Stream) answer(p []byte) {
	for len(p) > 0 && !s.headed && !s.dead {
		if len(s.head) > 0 {
			s.head = append(s.head, p...)
			p = s.head
		}
		r := &s.c.w.response
		n, err := r.ParseLoose(p) // what clients over HTTP/1.1 get as it came is read as they do
		switch {
		case err != nil:
			s.reset(http2.InternalError)
			return
		case n == 0:
			if len(s.head) == 0 {
				s.head = append(s.head, p...)
			}
			return
		case r.Status == 101, // no client can ask for it
			r.Status == 401 && r.LogsInConnection("WWW-Authenticate"): // a stream is no connection
			s.reset(http2.HTTP11Required)
			return
		}
		s.begin(r)
		s.head, p = nil, p[n:]
	}
	if s.headed && !s.answered && !s.dead {
		s.contents(p)
	}
}

// begin sends the head of an answer, or an interim one.
func (s *Stream) begin(r *http1.Response) {
	s.headed = r.Status >= 200
	if s.headed {
		s.body = r.Body()
		if s.toHead {
			s.body = http1.Body{}
		}
		s.answered = s.body.Done()
		s.endless = !s.answered && !r.Chunked && r.ContentLength < 0
	}
	out, start := s.c.beginBlock(s.c.buffer())
	s.c.wrote(finishBlock(http2.AppendResponse(out, r), start, s.number, s.answered))
	if s.answered {
		s.ended()
	}
}

// beginBlock appends the place for the header of a frame with a header block, which is at start.
func (c *Conn) beginBlock(out []byte) (_ []byte, start int) {
	start = len(out)
	out = append(out, make([]byte, http2.HeaderLen)...)
	if c.noTable {
		c.noTable = false
		out = append(out, http2.NoTable)
	}
	return out, start
}

// finishBlock makes frames of a header block behind the place for the header of the first.
func finishBlock(out []byte, start int, stream uint32, end bool) []byte {
	h := http2.Header{Length: len(out) - start - http2.HeaderLen, Type: http2.Headers, Flags: http2.EndHeaders, Stream: stream}
	if end {
		h.Flags |= http2.EndStream
	}
	if h.Length <= http2.MinFrame {
		h.Put(out[start:])
		return out
	}
	rest := bytes.Clone(out[start+http2.HeaderLen+http2.MinFrame:])
	out = out[:start+http2.HeaderLen+http2.MinFrame]
	h.Length, h.Flags = http2.MinFrame, h.Flags&^http2.EndHeaders
	h.Put(out[start:])
	for len(rest) > 0 {
		n := min(len(rest), http2.MinFrame)
		h = http2.Header{Length: n, Type: http2.Continuation, Stream: stream}
		if n == len(rest) {
			h.Flags = http2.EndHeaders
		}
		out = append(h.Append(out), rest[:n]...)
		rest = rest[n:]
	}
	return out
}

// contents takes what stands behind the head of an answer. The last content in p leaves together with
// the end of the stream, if that is in p.
func (s *Stream) contents(p []byte) {
	var last []byte
	for len(p) > 0 && !s.body.Done() {
		data, n, err := s.body.Next(p)
		if err != nil {
			s.reset(http2.InternalError)
			return
		}
		if len(data) > 0 {
			s.write(last, false)
			last, s.ending = data, s.ending[:0]
		} else {
			s.ending = append(s.ending, p[:n]...)
		}
		p = p[n:]
	}
	if s.body.Done() {
		s.tail = trailersIn(s.ending)
	}
	s.write(last, s.body.Done())
}

// trailersIn returns the header block of the trailers in ending, what stands behind the last content
// in chunks; nil without.
func trailersIn(ending []byte) []byte {
	ending = bytes.TrimPrefix(ending, []byte("\r\n"))
	_, lines, _ := bytes.Cut(ending, []byte("\n"))
	if lines = bytes.TrimSuffix(lines, []byte("\r\n")); len(lines) == 0 {
		return nil
	}
	return http2.AppendTrailers(nil, lines)
}

// write sends content, or queues what the client does not take yet. end says that it is the last.
func (s *Stream) write(p []byte, end bool) {
	if s.dead || len(p) == 0 && !end {
		return
	}
	s.answered = end
	if s.out.len() == 0 && len(s.c.waiting) == 0 {
		p = p[s.frames(p, len(p)):]
		if len(p) == 0 && (!end || s.sent) {
			return
		}
	}
	s.out.add(p)
	s.c.queued += len(p)
	if s.out.len() > cmp.Or(s.limit, mostQueued) {
		s.cause = errSlow
		s.reset(http2.EnhanceYourCalm)
		return
	}
	if s.giveUp.IsZero() {
		s.restartSendTimeout()
	}
	s.over = s.over || s.out.len() > cmp.Or(s.high, highWater)
	s.lineUp()
	s.c.send()
}

// frames sends up to most bytes of p, as far as the windows reach, and the end of the answer behind
// the last of them. It returns how many.
func (s *Stream) frames(p []byte, most int) (sent int) {
	for c := s.c; !c.t.Over() && !s.sent; {
		n := int(min(int64(len(p)-sent), int64(most-sent), s.window, c.window, mostContent))
		end := s.answered && sent+max(n, 0) == len(p)
		if n <= 0 && (!end || len(p) > sent) {
			break
		}
		n = max(n, 0)
		h := http2.Header{Length: n, Type: http2.Data, Stream: s.number}
		if end && s.tail == nil {
			h.Flags = http2.EndStream
		}
		out := c.buffer()
		if n > 0 || s.tail == nil {
			out = append(h.Append(out), p[sent:sent+n]...)
		}
		if end && s.tail != nil {
			block, start := c.beginBlock(out)
			out = finishBlock(append(block, s.tail...), start, s.number, true)
		}
		c.wrote(out)
		sent, c.lastWriter = sent+n, s.number
		s.window -= int64(n)
		c.window -= int64(n)
		c.strain = max(c.strain-2, 0) // for the windows that the client will open again
		if end {
			s.ended()
		}
	}
	return sent
}

// ended notes that the whole answer is out.
func (s *Stream) ended() {
	s.c.strain = max(s.c.strain-1, 0)
	s.leave()
	if s.closing {
		s.finish()
	}
}

// lineUp has the stream wait for its turn if it may send something.
func (s *Stream) lineUp() {
	if !s.waits && !s.dead && !s.sent && (s.out.len() > 0 && s.window > 0 || s.out.len() == 0 && s.answered) {
		s.waits = true
		s.c.waiting = append(s.c.waiting, s)
	}
}

// send gives each stream that waits a frame in turn, as long as the client takes them.
func (c *Conn) send() {
	for len(c.waiting) > 0 && !c.ended && !c.t.Over() {
		s := c.waiting[0]
		if c.window <= 0 && s.out.len() > 0 {
			return
		}
		c.waiting = slices.Delete(c.waiting, 0, 1)
		s.waits = false
		if s.dead || s.sent {
			continue
		}
		n := s.frames(s.out.head(), mostContent)
		if s.dead {
			continue
		}
		s.out.consume(n)
		c.queued -= n
		s.restartSendTimeout()
		if s.over && s.out.len() <= cmp.Or(s.high, highWater)/2 {
			s.over, s.drained = false, true
			c.touch(s)
		}
		s.lineUp()
	}
}

// remove forgets a stream that has ended.
func (c *Conn) remove(s *Stream) {
	if i := slices.Index(c.streams, s); i >= 0 {
		c.streams = slices.Delete(c.streams, i, i+1)
	}
}
