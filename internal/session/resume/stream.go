package resume

import (
	"cmp"
	"math"
	"strconv"
	"time"
	"unique"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/replay"
	"github.com/kzfast/kzfast/wsproto"
)

// A Stream is a streamed response that outlives the request that began it. It receives the body from the service's HTTP
// handler, and writes it to the client's latest request; see streamlink.go.
//
// The stream buffers recent data for replay: at most one window, for the grace period plus noticeTime, or until the
// client has acknowledged it (streamack.go). While the client is absent nothing is dropped, and a full window pauses
// the backend.
type Stream struct {
	core
	source  loophttp.RequestHandler // produces the body; nil once the response has ended
	link    ClientRequest           // the client's current request; nil while it is disconnected
	target  session.Target          // the first request's host and path; after a binary upgrade, the worker stores them
	header  unique.Handle[string]
	history replay.History // one message per event, or per write if the client counts bytes
	end     uint64         // the position of a client that has received everything so far
	login   *loginExpiry   // nil if the login does not expire
	parser  eventParser

	unit    unit
	outcome outcome
	flags   streamFlags
	unacked uint32 // bytes that the client has not acknowledged, capped at math.MaxInt32
}

// streamFlags are the boolean fields of a [Stream], packed into one byte to keep the struct in its allocation size
// class.
type streamFlags uint8

const (
	sweepScheduled  streamFlags = 1 << iota
	missedLineStart             // the client may have resumed in the middle of a keep-alive comment
	acknowledges                // the client's acknowledgements reach the gateway
	pauseWatched
)

func (s *Stream) is(f streamFlags) bool { return s.flags&f != 0 }

// A unit says whether a client's position in a stream counts events or bytes. The values are part of the upgrade
// snapshot.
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

// A loginExpiry is the timer that ends a stream when its client's login expires.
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

// BeginStream makes the response that source produces resumable, and replaces the request v with the new stream in the
// worker's list of sessions. fields are the response's headers. countsBytes is set if the client resumes by byte
// offset. until is when the client's login expires, or zero. The caller must make the returned handler the request
// handler of v, and send the returned headers.
func (t *Table) BeginStream(v ClientRequest, source loophttp.Proxy, o *Options, countsBytes bool, fields []http1.Field, until time.Time) (loophttp.RequestHandler, []http1.Field) {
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

// Body returns the writer to which the HTTP handler writes the rest of the response.
func (s *Stream) Body() loophttp.RequestContext { return streamBody{stream: s} }

// A streamBody is a [Stream] in its role as the HTTP handler's response writer.
type streamBody struct {
	loophttp.Responded
	stream *Stream
}

func (b streamBody) Worker() *session.Worker { return b.stream.Worker() }
func (b streamBody) Write(p []byte)          { b.stream.write(p) }
func (b streamBody) Congested() bool         { return b.stream.isOver() }
func (b streamBody) End()                    { b.stream.finish(complete) }
func (b streamBody) Cut()                    { b.stream.finish(broken) }

// EndedBy records who ended the response; see [session.BackendEnded].
func (b streamBody) EndedBy(who session.Party, err error) { b.stream.EndedBy(who, err) }

// minRead is the smallest read from the backend, in bytes. It applies when the window is nearly full.
const minRead = 128

// maxGrowth is the worst-case factor by which backend data grows when it is stored in the history, indexed by [unit].
// An event gains an ID and a record header, and a chunk of bytes gains only a record header.
var maxGrowth = [...]int{inEvents: 16, inBytes: 4}

// ReadSize returns how many bytes to read from the backend next, at most most. While the history must be kept in full,
// because the client is disconnected or sends acknowledgements, the read has to fit into the rest of the window.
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

// A streamSink is a [Stream] in its role as the [eventSink] of its parser. It collects the output for the client in the
// table's scratch buffer.
type streamSink Stream

// flush adds the collected part of the current event to the history. Collecting first lets most events fit into a
// single record.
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
	if k.parser.BackendID { // no gateway ID is added to this event, so advance the end position here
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

// canResume reports whether the client is able to resume: it counts bytes, or has been sent a gateway event ID.
func (s *Stream) canResume() bool { return s.unit == inBytes || s.parser.SentID }

// smallHistory is the number of bytes of history that a connected client's stream retains while memory is short.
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

// sweep drops the first n messages from the history if the client is connected and keeping up. They were sent so long
// ago that such a client must have received them.
func (s *Stream) sweep(n uint64) {
	if s.flags &^= sweepScheduled; s.State == session.StateOpen && s.link != nil && !s.link.Congested() {
		s.history.DropBefore(n)
		s.charge(s.history.Cap())
	}
	if s.State == session.StateOpen {
		s.scheduleSweep()
	}
}

func (s *Stream) isOver() bool {
	if s.link != nil {
		return s.link.Congested() || s.awaitsAck()
	}
	return s.awaitsAck() || s.history.Len() >= s.options.Window
}

// finish handles the end of the backend's response. If the client is absent, the session stays open until the client
// has fetched the rest.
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

// linger removes a stream whose end has been sent from its worker's list. The stream stays in the table for a client
// that has missed the end.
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
		s.Worker().Loop.Post(s.releaseSource) // posted, because the HTTP handler may be the caller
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
		source.Disconnected()
	}
}

// Close implements [session.Session]. The response is aborted, and cannot be resumed.
func (s *Stream) Close(wsproto.Code, string) { s.discard(session.ByServer) }

// Target returns the routing target of the first request.
func (s *Stream) Target() session.Target { return cmp.Or(s.target, session.TargetOf(s)) }

// Kind implements [session.Session], as the following methods do. After a reload, the old HTTP handler finishes the
// response.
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
