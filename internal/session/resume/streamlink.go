package resume

import (
	"bytes"
	"strconv"
	"strings"
	"unique"

	"github.com/kzfast/kzfast/balance/outcomes"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/wsproto"
)

// A ClientRequest is the HTTP request, with its response writer, through which a client currently receives a [Stream].
type ClientRequest interface {
	loophttp.RequestContext
	session.Session
	// TakeTarget returns the routing target of the request, and clears it.
	TakeTarget() session.Target
	// RespondUnsized is like Respond, for a body of unknown length that the response writer has to frame.
	RespondUnsized(status int, reason []byte, fields []http1.Field)
}

// A streamLink is a [Stream] in its role as the [loophttp.RequestHandler] of the client's current request. It need not
// check which request calls it, because a replaced request is aborted and makes no more callbacks.
type streamLink Stream

// Body implements [loophttp.RequestHandler]. It discards the body of a resume request, which may repeat that of the
// first request.
func (l *streamLink) Body([]byte, bool)            {}
func (l *streamLink) Abandoned(session.Session)    {}
func (l *streamLink) HalfClosed()                  {}
func (l *streamLink) Outcomes() *outcomes.Recorder { return nil }
func (l *streamLink) OutlastsHalfClose() bool      { return false }
func (l *streamLink) IsWaiting() bool              { return false }

// Drained implements [loophttp.RequestHandler].
func (l *streamLink) Drained() {
	if l.link != nil {
		(*Stream)(l).resumeSource()
	}
}

// Disconnected implements [loophttp.RequestHandler].
func (l *streamLink) Disconnected() {
	s := (*Stream)(l)
	if s.link == nil {
		return
	}
	if s.dropLink(); !s.awaitsResume() {
		s.abandon()
	}
	if s.State != session.StateOpen {
		return
	}
	startWait(s, absent, s.options.Grace)
	s.resumeSource() // the old connection may have paused the HTTP handler
}

// dropLink detaches the client's current request and returns it. The caller must end that request.
func (s *Stream) dropLink() ClientRequest {
	v := s.link
	s.link = nil
	return v
}

// endLink ends the response to the client's current request: normally if the backend's response was complete, and
// otherwise by aborting it.
func (s *Stream) endLink() {
	v := s.dropLink()
	if s.linger(); s.outcome == complete {
		v.End()
	} else {
		v.Cut()
	}
}

// Verify implements [Session].
func (s *Stream) Verify(r *Request, user string) Result {
	countsBytes := r.Intent == ResumeBytes || r.Intent == Cancel
	if !r.secret.equal(&s.secret) || user != userOf(s) || r.Intent == ResumeSocket || countsBytes != (s.unit == inBytes) {
		return Denied
	}
	if r.Intent == Cancel {
		return Resumed
	}
	missed, _, ok := s.after(r.position)
	switch {
	case !ok:
		return TooOld
	case s.outcome == broken && len(missed) == 0, s.unit == inEvents && s.isWaiting(lingering) && r.position >= s.end:
		return Unknown // the client has seen the end
	}
	return Resumed
}

// after returns the records that a client at position has missed. The client already has the first skip bytes of their
// data. ok is false if position is outside the history.
func (s *Stream) after(position uint64) (missed replay.Records, skip int, ok bool) {
	if s.unit == inEvents {
		missed, ok = s.history.After(position)
		return missed, 0, ok
	}
	start, held := s.end, s.history.Records()
	held.Each(func(f *wsproto.Frame) { start -= uint64(len(f.Data)) })
	if position < start || position > s.end {
		return nil, 0, false
	}
	var f wsproto.Frame
	for missed = held; len(missed) > 0; start += uint64(len(f.Data)) {
		rest := missed.Next(&f)
		if start+uint64(len(f.Data)) > position {
			break
		}
		missed = rest
	}
	return missed, int(position - start), true
}

// Cancel ends the stream at the request of its client, which must have been verified.
func (s *Stream) Cancel() { s.discard(session.ByClient) }

// Reattach continues the response on the request v, which replaces the client's previous request. r must have been
// verified. The caller must make the result the request handler of v.
func (s *Stream) Reattach(v ClientRequest, r *Request) loophttp.RequestHandler {
	if s.link != nil {
		s.dropLink().Cut()
	}
	s.link = v
	s.flags |= missedLineStart
	noteResume(s, v.RemoteAddr())
	return &pendingResume{streamLink: (*streamLink)(s), position: r.position}
}

// A pendingResume receives the callbacks of a resume request until its response begins.
type pendingResume struct {
	*streamLink
	position uint64 // the position from which the response continues
}

// Body implements [loophttp.RequestHandler]. The first call signals that the request is ready for its response.
func (l *pendingResume) Body([]byte, bool) {
	l.link.SetRequestHandler(l.streamLink)
	(*Stream)(l.streamLink).replayFrom(l.position)
}

func (s *Stream) replayFrom(position uint64) {
	v, fields := s.link, parseHeader(s.header.Value())
	if s.unit == inBytes {
		fields = append(withExposed(fields, Header, strconv.AppendUint(nil, position, 10)), varyBySession)
	}
	v.RespondUnsized(200, []byte("OK"), fields)
	s.prime(position)
	missed, skip, _ := s.after(position)
	out := s.table.scratch[:0]
	missed.Each(func(f *wsproto.Frame) { out = append(out, f.Data...) })
	s.AddOut(session.Volume{Bytes: uint64(len(out) - skip)})
	v.Write(out[skip:])
	s.dropReceived(position)
	if s.outcome != running {
		s.endLink()
	} else {
		s.resumeSource()
	}
}

// repeatedHeader returns the headers of the first response that resumed responses must repeat. The result is interned,
// because most streams have the same ones.
func repeatedHeader(fields []http1.Field) unique.Handle[string] {
	var text strings.Builder
	for _, f := range fields {
		const cors = "Access-Control-"
		if len(f.Name) > len(cors) && http1.EqualFold(f.Name[:len(cors)], cors) ||
			http1.IsOneOf(f.Name, "Content-Type", "Cache-Control", "Vary", "X-Accel-Buffering", "X-Content-Type-Options", "Cross-Origin-Resource-Policy") {
			text.WriteString(string(f.Name) + ":" + string(f.Value) + "\n")
		}
	}
	return unique.Make(text.String())
}

func parseHeader(text string) (fields []http1.Field) {
	for line := range bytes.Lines([]byte(text)) {
		name, value, _ := bytes.Cut(line[:len(line)-1], []byte{':'})
		fields = append(fields, http1.Field{Name: name, Value: value})
	}
	return append(fields, noStore)
}

// Connection returns the client's connection, or nil while the client is absent.
func (s *Stream) Connection() session.Transport {
	if s.link == nil {
		return nil
	}
	return s.link.Connection()
}
