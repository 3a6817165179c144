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

// A Served is a request that has got the head of its answer. The worker reuses it, and the memory of its slices.
type Served struct {
	Method, Path, Agent []byte
	Host, Referrer      []byte
	Backend             session.BackendUse
	User                string // who has logged in with the request; "" for nobody
	RequestID           string // "" for none
	Client              netip.AddrPort
	Route               *Route // nil when none was found
	Status              int
	Bytes               int // of content that left with the head
	Duration            time.Duration
	Ending              session.Ending // of an upgraded connection or an incomplete response; else zero

	text *buffers.Buffer // holds the slices
	mark reuse.Mark
}

// beginRecord copies what the access log says of the request at hand. The client's address is read now, because the
// kernel forgets it at a reset.
func (x *exchange) beginRecord(method, path, agent, host, referrer []byte) {
	s := x.w.takeRecord()
	s.text = buffers.Get(len(method) + len(path) + len(agent) + len(host) + len(referrer))
	s.Method, s.Path, s.Agent, s.Client = s.own(method), s.own(path), s.own(agent), x.remoteAddr()
	s.Host, s.Referrer, s.RequestID = s.own(host), s.own(referrer), x.requestID
	x.record = s
}

// LogMalformed writes the line for a request that is refused before it is understood. head is what has arrived of it.
func (w *Worker) LogMalformed(head []byte, client netip.AddrPort, status, size int) {
	if w.options.Served == nil {
		return
	}
	r := &w.req
	_, _ = r.Parse(head, w.options.Head) // for all that precedes the fault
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

// logMalformed is LogMalformed for the worker's response. Such a head cannot be trusted to name a client, so a proxy is
// logged as itself.
func (x *exchange) logMalformed(head []byte) {
	if x.w.options.Served == nil || x.record != nil {
		return
	}
	x.w.LogMalformed(head, x.t.RemoteAddr(), x.w.res.Status, len(x.w.res.Body))
}

// logBackend adds u to the line of the current request.
func (x *exchange) logBackend(u session.BackendUse) {
	if x != nil && x.record != nil {
		x.record.Backend.Add(u)
	}
}

// LogBackend is for [session.Worker.LogBackend].
func (v *visit) LogBackend(u session.BackendUse) { v.x.logBackend(u) }

// Describe implements [session.Session]. The next process logs an upgraded connection as a session.
func (v *visit) Describe(a *session.About) {
	if v.Tunnels() && v.x != nil && v.x.record != nil {
		a.Access = v.x.record.access()
	}
}

func (s *Served) access() session.Access {
	return session.Access{Host: string(s.Host), Referrer: string(s.Referrer), Backend: s.Backend, RequestID: s.RequestID}
}

func (s *Served) own(p []byte) []byte {
	s.text.B = append(s.text.B, p...)
	return s.text.B[len(s.text.B)-len(p):]
}

func (w *Worker) takeRecord() *Served {
	s, mark := w.records.Get()
	s.mark = mark
	return s
}

// endRecord passes the record to the access log. A request from the old process has a record even if this one has no log.
func (x *exchange) endRecord() {
	s := x.record
	x.record = nil
	x.w.writeRecord(s)
}

func (w *Worker) writeRecord(s *Served) {
	if w.options.Served != nil {
		w.options.Served(s)
	}
	buffers.Put(s.text)
	w.records.Put(s, s.mark)
}

// logAccess writes the request's line of the access log.
func (v *visit) logAccess() {
	s := v.x.record
	if s == nil {
		return
	}
	s.User, s.Route, s.Status, s.Bytes, s.Duration = v.user, v.route, v.status, int(v.Out.Volume().Bytes), time.Since(v.x.since)
	v.x.endRecord()
}
