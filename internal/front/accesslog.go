package front

import (
	"bytes"
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/internal/util/reuse"
)

// An AccessRecord is the access log record of one request. The worker reuses the record and the memory of its slices.
type AccessRecord struct {
	Method, Path, Agent []byte
	Host, Referrer      []byte
	Backend             session.BackendUse
	User                string // User is the authenticated user, or "" if there is none.
	RequestID           string // RequestID is empty if request IDs are turned off.
	Client              netip.AddrPort
	Route               *Route // Route is nil if no route matched.
	Status              int
	Bytes               int // Bytes is the size of the response body that was sent.
	Duration            time.Duration
	Ending              session.Ending // Ending says why an upgraded connection or an incomplete response ended. It is zero otherwise.

	text *buffers.Buffer // The byte slices above point into this buffer.
	mark reuse.Mark
}

// beginRecord starts the access log record of the current request, and copies the arguments into it. It reads the
// client's address now, because the kernel forgets the address when the connection is reset.
func (x *exchange) beginRecord(method, path, agent, host, referrer []byte) {
	s := x.w.takeRecord()
	s.text = buffers.Get(len(method) + len(path) + len(agent) + len(host) + len(referrer))
	s.Method, s.Path, s.Agent, s.Client = s.own(method), s.own(path), s.own(agent), x.remoteAddr()
	s.Host, s.Referrer, s.RequestID = s.own(host), s.own(referrer), x.requestID
	x.record = s
}

// LogMalformed writes the access log line for a request that could not be parsed. head is the part of the request head
// that has arrived.
func (w *Worker) LogMalformed(head []byte, client netip.AddrPort, status, size int) {
	if w.options.Served == nil {
		return
	}
	r := &w.req
	_, _ = r.Parse(head, w.options.Head) // Parsing fails, but fills in the fields that precede the error.
	s := w.takeRecord()
	s.Method, s.Client, s.Status, s.Bytes, s.Referrer = r.Method, client, status, size, session.Referrer(r.Headers())
	s.Host, _ = http1.Find(r.Headers(), "Host")
	s.Agent, _ = http1.Find(r.Headers(), "User-Agent")
	if _, target, _ := bytes.Cut(head, []byte(" ")); r.Method != nil && bytes.HasPrefix(target, []byte("/")) {
		s.Path = target
		if end := bytes.IndexAny(target, "?# \r\n"); end >= 0 {
			s.Path = target[:end]
		}
	}
	w.writeRecord(s)
}

// logMalformed logs an unparsable request with the status of the error response that has been prepared for it. Its
// forwarding headers cannot be trusted, so the TCP peer is logged as the client.
func (x *exchange) logMalformed(head []byte) {
	if x.w.options.Served == nil || x.record != nil {
		return
	}
	x.w.LogMalformed(head, x.t.RemoteAddr(), x.w.res.Status, len(x.w.res.Body))
}

// logBackend adds the backend details in u to the access log record of the current request, if it has one.
func (x *exchange) logBackend(u session.BackendUse) {
	if x != nil && x.record != nil {
		x.record.Backend.Add(u)
	}
}

// LogBackend adds the backend details in u to the request's access log record. [session.Worker.LogBackend] calls it.
func (rc *requestContext) LogBackend(u session.BackendUse) { rc.x.logBackend(u) }

// Describe adds the access log fields of a proxied connection to a once it has switched protocols, so that the new
// process can still log the connection after a binary upgrade.
func (rc *requestContext) Describe(a *session.About) {
	if rc.IsUpgraded() && rc.x != nil && rc.x.record != nil {
		a.Access = rc.x.record.access()
	}
}

func (s *AccessRecord) access() session.Access {
	return session.Access{Host: string(s.Host), Referrer: string(s.Referrer), Backend: s.Backend, RequestID: s.RequestID}
}

// own copies p into the record's buffer and returns the copy.
func (s *AccessRecord) own(p []byte) []byte {
	s.text.B = append(s.text.B, p...)
	return s.text.B[len(s.text.B)-len(p):]
}

func (w *Worker) takeRecord() *AccessRecord {
	s, mark := w.records.Get()
	s.mark = mark
	return s
}

// endRecord passes the record to the access log. A request that was restored after a binary upgrade may have a record
// even if this process has no access log.
func (x *exchange) endRecord() {
	s := x.record
	x.record = nil
	x.w.writeRecord(s)
}

func (w *Worker) writeRecord(s *AccessRecord) {
	if w.options.Served != nil {
		w.options.Served(s)
	}
	buffers.Put(s.text)
	w.records.Put(s, s.mark)
}

// logAccess writes the request's access log line, if access logging is on.
func (rc *requestContext) logAccess() {
	s := rc.x.record
	if s == nil {
		return
	}
	s.User, s.Route, s.Status, s.Bytes, s.Duration = rc.user, rc.route, rc.status, int(rc.Out.Volume().Bytes), time.Since(rc.x.requestStart)
	rc.x.endRecord()
}
