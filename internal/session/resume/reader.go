package resume

import (
	"bytes"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/wsproto/sse"
)

// A Reader classifies a client by how it handles event IDs, as far as its request shows. The values are part of the
// upgrade snapshot.
type Reader uint8

const (
	standardReader    Reader = iota // reconnects with the last ID that it has seen, as EventSource does
	passiveReader                   // is not expected to resume, so the gateway adds no event IDs
	mcpCaller                       // an MCP client that awaits the response to a POST, and resumes it with a GET
	primedMCPCaller                 // like mcpCaller, and also accepts an initial event without data
	primedMCPListener               // reads the only GET stream of its MCP session, and accepts an event without data
	mcpListener                     // like primedMCPListener, but needs data in every event
)

func (r Reader) isMCPListener() bool { return r == mcpListener || r == primedMCPListener }

func (r Reader) isMCPCaller() bool { return r == mcpCaller || r == primedMCPCaller }

// Revisions of the Model Context Protocol. They are dates, and so compare as text.
const (
	mcpWithPriming       = "2025-11-25" // from this revision on, a stream may begin with an event that has only an ID
	mcpWithoutResumption = "2026-07-28" // from this revision on, closing the stream cancels the call
)

// Terms holds what a [Stream] needs to know about its first request, whose header block is no longer available when the
// response begins. The field names are part of the upgrade snapshot.
type Terms struct {
	Reader      Reader
	Credentials Credentials
	DecodesGzip bool // the client decompresses a gzip body itself
	MCPSession  MCPSession

	FollowsRedirect bool // the client understands [HideRedirect]
}

// Read fills in t from a request of the given user, reusing t's memory. o is nil for a service without resumption.
func (t *Terms) Read(head *http1.Request, intent Intent, user string, o *Options) {
	if t.Reader, t.Credentials, t.MCPSession = passiveReader, t.Credentials[:0], 0; o == nil {
		return
	}
	t.MCPSession = MCPSessionOf(head, intent, o)
	if t.Reader = readerOf(head, intent, o.EventIDs); t.GetsIDs() || intent == BeginBytes {
		t.Credentials = t.Credentials.Append(head, user, &o.Credentials)
	}
}

// Clone returns a deep copy of t.
func (t *Terms) Clone() Terms {
	return Terms{t.Reader, bytes.Clone(t.Credentials), t.DecodesGzip, t.MCPSession, t.FollowsRedirect}
}

// GetsIDs reports whether the gateway adds its own IDs to the events of the response.
func (t *Terms) GetsIDs() bool { return t.Reader != passiveReader }

func readerOf(head *http1.Request, intent Intent, policy mode.EventIDs) Reader {
	switch {
	case policy == mode.NoIDs, intent != None && intent != ResumeEvents:
		return passiveReader
	case intent == None && policy == mode.IDsByAccept && !acceptsEvents(head):
		return passiveReader
	case intent == None && len(sse.LastEventID(head)) > 0:
		// The client is resuming with an event ID from the backend, which a gateway ID must not overwrite.
		return passiveReader
	}
	revision, hasRevision := head.Header("Mcp-Protocol-Version")
	_, hasSession := head.Header("Mcp-Session-Id")
	isPost, canPrime := string(head.Method) == "POST", string(revision) >= mcpWithPriming
	switch {
	case string(revision) >= mcpWithoutResumption:
		return passiveReader
	case isPost && canPrime:
		return primedMCPCaller
	case isPost && (hasRevision || hasSession):
		return mcpCaller
	case !hasSession:
		return standardReader
	case policy != mode.IDsForAll:
		return passiveReader
	case canPrime:
		return primedMCPListener
	}
	return mcpListener
}

func acceptsEvents(head *http1.Request) (accepts bool) {
	head.Each("Accept", func(list []byte) bool {
		for len(list) > 0 && !accepts {
			var mediaRange []byte
			mediaRange, list, _ = bytes.Cut(list, []byte{','})
			accepts = http1.IsMediaType(bytes.TrimSpace(mediaRange), "text/event-stream")
		}
		return !accepts
	})
	return accepts
}

// Apply applies t to a stream. link is the value that [Table.BeginStream] returned for the stream. Call Apply after the
// response's header block has been sent.
func (t *Terms) Apply(link loophttp.RequestHandler) {
	s := (*Stream)(link.(*streamLink))
	s.Bind(t.Credentials)
	s.bindMCPSession(t.MCPSession)
	t.Credentials = nil
	// Send an event ID right away, because the first real event may already be the call's result, too late to resume.
	if s.parser.Reader = t.Reader; t.Reader == primedMCPCaller {
		s.prime(0)
	}
}

// prime sends an MCP client an event without data, whose ID holds the client's position. A resumed response needs one
// too, because the TypeScript SDK forgets its last ID with each new connection.
func (s *Stream) prime(position uint64) {
	if r := s.parser.Reader; r != primedMCPCaller && r != primedMCPListener {
		return
	}
	event := append(s.appendIDField(s.table.scratch[:0], position), "\ndata: \n\n"...)
	s.parser.SentID = true
	s.AddOut(session.Volume{Bytes: uint64(len(event))})
	s.link.Write(event)
}

func (s *Stream) appendIDField(dst []byte, position uint64) []byte {
	return appendEventID(append(dst, "id: "...), s.id(), &s.secret, position, s.parser.Reader.isMCPCaller())
}

// awaitsResume reports whether a client that loses its connection now can resume at the gateway. A client that has
// received an event ID from the backend resumes at the backend instead.
func (s *Stream) awaitsResume() bool { return s.canResume() && !s.parser.BackendID }

// abandon cancels the backend request of a disconnected client that is not expected to resume at the gateway. The
// history is retained for a while, because a client that missed the backend's first event ID still resumes here.
func (s *Stream) abandon() {
	if s.outcome == running {
		s.outcome = broken
		s.Worker().Loop.Post(s.releaseSource)
	}
	s.Ends(session.ByClient)
	s.linger()
}

// Refused is called after the resume request r was refused. It ends the stream if the absent client will now start over
// at the backend, which may allow only one stream per client. It also discards a finished stream that the client has
// shown to have received completely.
func (s *Stream) Refused(r *Request, why Result) {
	// With kz:client.credentials "any", the secret alone must not be enough to end a stream.
	startsOver := why == TooOld || s.parser.Reader.isMCPListener() && !s.options.Credentials.Any
	isNeedless := startsOver && s.isWaiting(absent) || why == Unknown && s.isWaiting(lingering)
	if isNeedless && r.Intent == ResumeEvents && r.secret.equal(&s.secret) {
		s.discard(session.ByClient)
	}
}
