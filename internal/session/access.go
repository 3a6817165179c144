package session

import (
	"bytes"
	"net/netip"
	"time"
	"unique"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

// Access holds the details of a session that only the access log needs. It is saved in snapshots.
type Access struct {
	Host, Referrer string
	Backend        BackendUse
	RequestID      string
}

// A BackendUse sums up the attempts to reach a backend for one request or session.
type BackendUse struct {
	Addr   netip.AddrPort // Addr is the address of the latest attempt, or zero if there was none.
	Time   time.Duration  // Time is how long the latest attempt took to connect, respond or fail; 0 if unknown.
	Errors int
	Error  string // Error names the latest failure in one word.
}

// Add merges a later connection attempt into u. If the later attempt has no address, u.Addr and u.Time do not change.
func (u *BackendUse) Add(later BackendUse) {
	if later.Addr.IsValid() {
		u.Addr, u.Time = later.Addr, later.Time
	}
	if later.Error != "" {
		u.Errors, u.Error = max(u.Errors+later.Errors, 1), later.Error
	}
}

// LogBackend adds u to the access log entry of client, which is a [Channel], a loophttp.RequestContext or nil.
func (w *Worker) LogBackend(client any, u BackendUse) {
	if w.Ended == nil {
		return
	}
	switch c := client.(type) {
	case interface{ LogBackend(BackendUse) }: // An HTTP request writes its own log line.
		c.LogBackend(u)
	case Session:
		a := w.accesses[c.entry()]
		a.Backend.Add(u)
		w.setAccess(c.entry(), a)
	}
}

// logRequest records the host, the referrer and the ID of the request that has opened c, for the access log. The host
// and the referrer are interned to save memory.
func (w *Worker) logRequest(c Session, req *Request) {
	if _, isInner := w.accesses[c.entry()]; w.Ended == nil || isInner {
		// A handshake nested in a WebSocket keeps the log fields of the outer request.
		return
	}
	host, _ := http1.Find(req.Fields, "Host")
	host = host[:min(len(host), maxLogged)]
	w.setAccess(c.entry(), Access{Host: unique.Make(string(host)).Value(), Referrer: unique.Make(string(Referrer(req.Fields))).Value(), RequestID: req.ID})
}

// LoggedFields returns the fields of a request that [Worker.Identify] reads for the access log. Their values alias fields.
func LoggedFields(fields []http1.Field) [2]http1.Field {
	host, _ := http1.Find(fields, "Host")
	return [...]http1.Field{{Name: nameHost, Value: host}, {Name: nameReferer, Value: Referrer(fields)}}
}

var nameHost, nameReferer = []byte("Host"), []byte("Referer")

func (w *Worker) setAccess(e *Entry, a Access) {
	if e.IsListed() {
		w.accesses[e] = a
	}
}

// accessOf returns the access log fields of c, or nil if none were recorded.
func (w *Worker) accessOf(c Session) *Access {
	if c.Kind() == KindBridge {
		if own := w.about(c).Access; own != (Access{}) { // An upgraded request has its own record.
			return new(own)
		}
	}
	if a, ok := w.accesses[c.entry()]; ok {
		return new(a)
	}
	return nil
}

// maxLogged bounds a host or a referrer in the access log, in bytes.
const maxLogged = 256

// Referrer returns the Referer header in fields without the parts that may hold secrets: path parameters, the query and
// the fragment. It returns nil if the URI has a user name, which RFC 9110 §10.1.3 forbids.
func Referrer(fields []http1.Field) []byte {
	uri, _ := http1.Find(fields, "Referer")
	_, rest, _ := bytes.Cut(uri, []byte("//"))
	if i := bytes.IndexAny(rest, "/?#@"); i >= 0 && rest[i] == '@' {
		return nil
	}
	uri = uri[:min(len(uri), maxLogged)]
	if i := bytes.IndexAny(uri, ";?#"); i >= 0 {
		return uri[:i]
	}
	return uri
}
