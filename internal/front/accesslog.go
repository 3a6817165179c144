package front

import (
	"net/netip"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
)

// A Served is a request that has got the head of its answer. The worker reuses it, and the memory of its slices.
type Served struct {
	Method, Path, Agent []byte
	User                string // who has logged in with the request; "" for nobody
	Client              netip.AddrPort
	Route               *Route // nil when none was found
	Status              int
	Bytes               int // of content that left with the head
	Duration            time.Duration
	Ending              session.Ending // of an upgraded connection or an incomplete response; else zero

	text *buffers.Buffer // holds Method, Path and Agent
}

// beginRecord copies what the access log says of the request at hand. The client's address is read now, because the
// kernel forgets it at a reset.
func (x *exchange) beginRecord(method, path, agent []byte) {
	s := x.w.takeRecord()
	s.text = buffers.Get(len(method) + len(path) + len(agent))
	s.Method, s.Path, s.Agent, s.Client = s.own(method), s.own(path), s.own(agent), x.remoteAddr()
	x.record = s
}

func (s *Served) own(p []byte) []byte {
	s.text.B = append(s.text.B, p...)
	return s.text.B[len(s.text.B)-len(p):]
}

func (w *Worker) takeRecord() *Served {
	if n := len(w.records); n > 0 {
		s := w.records[n-1]
		w.records = w.records[:n-1]
		return s
	}
	return new(Served)
}

// endRecord passes the record to the access log. A request from the old process has a record even if this one has no log.
func (x *exchange) endRecord() {
	w, s := x.w, x.record
	x.record = nil
	if w.options.Served != nil {
		w.options.Served(s)
	}
	buffers.Put(s.text)
	*s = Served{}
	if len(w.records) < maxIdleExchanges {
		w.records = append(w.records, s)
	}
}
