package resume

import (
	"cmp"
	"math"
	"strconv"
	"time"
	"unique"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/replay"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/httpsite"
	"github.com/kzfast/kzfast/wsproto"
)

// A Stream is a streamed response that outlives the request that began it. It takes the body from its
// site, and gives it to the visit of the client's latest request: see streamlink.go.
//
// The stream keeps its recent past: at most the window, for the grace period and noticeTime, or until the client has
// acknowledged it (streamack.go). While the client is absent nothing is dropped, and a full window pauses the backend.
type Stream struct {
	core
	source  httpsite.Visitor // nil once the response has ended
	link    ClientVisit      // nil while the client is absent
	target  session.Target   // of the first request; empty after an upgrade, when the worker has it
	header  unique.Handle[string]
	history replay.History // a message for each event, or for each write if the client counts bytes
	end     uint64         // the position of a client that has everything so far
	login   *loginExpiry   // nil if the login does not expire
	parser  eventParser

	unit    unit
	outcome outcome
	flags   streamFlags
	unacked uint32 // bytes since the latest acknowledgement; it saturates
}

// streamFlags share a byte, which keeps a [Stream] in its size class.
type streamFlags uint8

const (
	sweepScheduled  streamFlags = 1 << iota
	missedLineStart             // the client has returned in the middle of a keep-alive comment
	acknowledges                // the client's acknowledgements get through
	pauseWatched
)

func (s *Stream) is(f streamFlags) bool { return s.flags&f != 0 }

// A unit is what the position of a client counts. The values are part of the upgrade snapshot.
type unit uint8

const (
	inEvents unit = iota
	inBytes
)

// An outcome is how the response has ended. The values are part of the upgrade snapshot.
type outcome uint8

const (
	running outcome = iota
	complete
	broken // the backend has failed
)

// A loginExpiry ends a stream with the login of its client.
type loginExpiry struct {
	at   time.Time
	stop func()
}

// IsResumable reports whether a gateway could add event IDs to a response.
func IsResumable(status int, fields []http1.Field) bool {
	contentType, _ := http1.Find(fields, "Content-Type")
	coding, isCoded := http1.Find(fields, "Content-Encoding")
	return status == 200 && http1.IsMediaType(contentType, "text/event-stream") && (!isCoded || http1.EqualFold(coding, "identity"))
}

// BeginStream takes over a response with these fields from source, and the place of v among the conversations.
// countsBytes says that the client has asked by [BeginBytes], and until is the end of its login, or zero. The caller gives v the returned visitor, and responds
// with the returned fields.
func (t *Table) BeginStream(v ClientVisit, source httpsite.Proxy, o *Options, countsBytes bool, fields []http1.Field, until time.Time) (httpsite.Visitor, []http1.Field) {
	fields = relabelGzip(fields)
	s := &Stream{source: source, link: v, target: v.TakeTarget(), header: repeatedHeader(fields)}
	fields = forbidCaching(fields)
	s.setClient(v.RemoteAddr())
	t.add(s, o)
	t.w.Replace(v, s)
	s.expireAt(until)
	source.Divert(s.Body())
	if !countsBytes {
		return (*streamLink)(s), fields
	}
	if s.unit = inBytes; o.Credentials.Any {
		fields = s.offerKey(fields)
	}
	value := s.secret.append(append(s.id().append(nil), ' '))
	return (*streamLink)(s), s.offerAcks(withExposed(fields, Header, strconv.AppendInt(append(value, ' '), o.Grace.Milliseconds(), 10)))
}

func (s *Stream) expireAt(at time.Time) {
	if !at.IsZero() {
		expire := func() { session.Revoke(s, session.ByLogin, wsproto.CodePolicyViolation, "") }
		s.login = &loginExpiry{at, s.Worker().Loop.AfterRealTime(time.Until(at), expire)}
	}
}

// Body returns the visit to which the site writes the rest of the response.
func (s *Stream) Body() httpsite.Visit { return streamBody{stream: s} }

// A streamBody is a [Stream] as its site sees it.
type streamBody struct {
	httpsite.Responded
	stream *Stream
}

func (b streamBody) Worker() *session.Worker { return b.stream.Worker() }
func (b streamBody) Write(p []byte)          { b.stream.write(p) }
func (b streamBody) Over() bool              { return b.stream.isOver() }
func (b streamBody) End()                    { b.stream.finish(complete) }
func (b streamBody) Cut()                    { b.stream.finish(broken) }

// EndedBy is for [session.BackendEnded].
func (b streamBody) EndedBy(who session.Party, err error) { b.stream.EndedBy(who, err) }

// minRead is the size of the reads that fill the last of a window.
const minRead = 128

// maxGrowth is the history that one byte from the backend can cost. The shortest event gains an ID and the head of a
// record, and the shortest chunk only the head.
var maxGrowth = [...]int{inEvents: 16, inBytes: 4}

// ReadSize limits the next read from the backend. While no history may be dropped, a read has to fit the window.
func (b streamBody) ReadSize(most int) int {
	s := b.stream
	if s.link != nil && !s.getsAcks() {
		return most
	}
	return min(most, max(minRead, (s.options.Window-s.history.Len())/maxGrowth[s.unit]))
}

func (s *Stream) write(p []byte) {
	if s.State != session.StateOpen || len(p) == 0 {
		return
	}
	t := s.table
	if s.unit == inBytes {
		s.end += uint64(len(p))
		s.unacked = min(s.unacked+uint32(len(p)), math.MaxInt32)
		s.record(p, true)
	} else {
		t.scratch, t.unrecorded = t.scratch[:0], 0
		hadBackendID := s.parser.BackendID
		if s.parser.parse(p, (*streamSink)(s)); s.parser.BackendID && !hadBackendID {
			s.options.Stats.Unresumable[BackendIDs].Add(1)
		}
		(*streamSink)(s).flush(false)
		p = t.scratch
	}
	if s.link != nil {
		s.AddOut(session.Volume{Bytes: uint64(len(p))})
		s.link.Write(p)
		s.trim()
		s.watchPause()
	}
	account(s, s.history.Cap())
}

func (s *Stream) record(p []byte, last bool) {
	s.history.Append(&wsproto.Frame{Op: wsproto.OpBinary, Fin: last, Len: int64(len(p)), Data: p})
}

// A streamSink is a [Stream] as the [eventSink] of its parser. What is for the client collects in the table's scratch.
type streamSink Stream

// flush adds what has collected of the present event to the history. Most events then take a single record.
func (k *streamSink) flush(last bool) {
	if t := k.table; t.unrecorded < len(t.scratch) {
		(*Stream)(k).record(t.scratch[t.unrecorded:], last)
		t.unrecorded = len(t.scratch)
	}
}

func (k *streamSink) writeEvent(p []byte, last bool) {
	if k.table.scratch = append(k.table.scratch, p...); last {
		k.flush(true)
	}
	if k.parser.BackendID { // a client that had this event would not return by our ID
		k.end = k.history.Count()
	}
}

func (k *streamSink) writeKeepAlive(p []byte, first bool) {
	if t := k.table; k.link != nil && (first || !(*Stream)(k).is(missedLineStart)) {
		k.flush(false)
		k.flags &^= missedLineStart
		t.scratch = append(t.scratch, p...)
		t.unrecorded = len(t.scratch)
	}
}

func (k *streamSink) endWithID(eol string) {
	t := k.table
	t.scratch = (*Stream)(k).appendIDField(t.scratch, k.history.Count()+1)
	t.scratch = append(append(t.scratch, eol...), eol...)
	k.flush(true)
	k.end = k.history.Count()
}

// canResume reports whether the client has been told how to return.
func (s *Stream) canResume() bool { return s.unit == inBytes || s.parser.SentID }

// smallHistory is what a connected client keeps while memory is short.
const smallHistory = 16 << 10

// trim drops the oldest part of the history of a connected client.
func (s *Stream) trim() {
	limit := s.options.Window
	switch {
	case !s.canResume():
		limit = 0
	case s.history.Len() > smallHistory && s.table.registry.pressure() >= halfSpent:
		limit = smallHistory
	case s.expectsAck():
		limit = math.MaxInt
	}
	if s.history.Trim(limit); s.history.PartialLen() > s.options.Window {
		s.history.Truncate()
	}
	s.scheduleSweep()
}

func (s *Stream) scheduleSweep() {
	if s.is(sweepScheduled) || s.history.First() == s.history.Count() {
		return
	}
	s.flags |= sweepScheduled
	sent := s.history.Count()
	s.Worker().Loop.After(s.options.Grace+noticeTime, func() { s.sweep(sent) })
}

// sweep drops the first n messages, which a client that is still connected must have received.
func (s *Stream) sweep(n uint64) {
	if s.flags &^= sweepScheduled; s.State == session.StateOpen && s.link != nil && !s.link.Over() {
		s.history.DropBefore(n)
		s.charge(s.history.Cap())
	}
	if s.State == session.StateOpen {
		s.scheduleSweep()
	}
}

func (s *Stream) isOver() bool {
	if s.link != nil {
		return s.link.Over() || s.awaitsAck()
	}
	return s.awaitsAck() || s.history.Len() >= s.options.Window
}

// finish is the end of the response. An absent client keeps its place until it has fetched the rest.
func (s *Stream) finish(how outcome) {
	if s.source = nil; s.State != session.StateOpen {
		return
	}
	if s.outcome = how; how == broken {
		s.Ends(session.ByFault)
	}
	if s.link != nil {
		s.endLink()
	}
}

// linger takes a stream whose end has been sent off the list. It stays for a client that has missed that.
func (s *Stream) linger() {
	if s.State != session.StateOpen {
		return
	}
	if !s.canResume() {
		s.discard(session.ByServer)
		return
	}
	s.Ends(session.ByServer)
	startWait(s, lingering, s.options.Grace+noticeTime)
	s.unlist()
	account(s, s.history.Cap()+lingerCost)
}

func (s *Stream) unlist() {
	s.State = session.StateEnded
	if s.login != nil {
		s.login.stop()
	}
	s.Worker().Answered(s)
	s.Worker().Remove(s)
}

func (*Stream) isReading() bool { return false }

func (s *Stream) discard(why session.End) {
	if s.State == session.StateOpen {
		s.Ends(why)
		s.unlist()
	}
	if s.source != nil {
		s.Worker().Loop.Post(s.releaseSource) // the site may be the caller
	}
	if s.link != nil {
		s.dropLink().Cut()
	}
	s.history.Truncate()
	s.forget()
}

// releaseSource cancels the backend's request, unless its response has ended meanwhile.
func (s *Stream) releaseSource() {
	if source := s.source; source != nil {
		s.source = nil
		source.Left()
	}
}

// Close implements [session.Session]. The response is cut, and cannot be resumed.
func (s *Stream) Close(wsproto.Code, string) { s.discard(session.ByServer) }

// Target returns what the first request has asked the router for.
func (s *Stream) Target() session.Target { return cmp.Or(s.target, session.TargetOf(s)) }

// Kind implements [session.Session], as the following methods do. The old site finishes the response after a reload.
func (s *Stream) Kind() session.Kind                           { return session.KindRequest }
func (s *Stream) Served() any                                  { return s.source }
func (s *Stream) HasBacklog() bool                             { return session.IsBehind(s.Connection()) }
func (s *Stream) IsWaiting() bool                              { return s.source != nil && s.source.IsWaiting() }
func (s *Stream) Reassign(*session.Route, session.ClaimHolder) {}
func (s *Stream) Evict()                                       { s.discard(session.ByServer) }
func (s *Stream) Revoke(wsproto.Code, string)                  { s.discard(session.ByServer) }
func (s *Stream) SendSignal([]byte) bool                       { return false }
func (s *Stream) Detach(wsproto.Code) bool                     { return false }

func (s *Stream) Drain(wsproto.Code) bool {
	s.discard(session.ByServer)
	return true
}
