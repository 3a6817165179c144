package proxy

import (
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// CloseIdle replaces the prepared connections to backends that are drained. Safe for any goroutine.
func (s *Service) CloseIdle() {
	if s.o.Strategy != Prepared || s.o.Workers == nil {
		return
	}
	for _, w := range s.o.Workers() {
		w.Loop.Post(func() { s.closeDrained(w) })
	}
}

func (s *Service) closeDrained(w *session.Worker) {
	q := &s.pools[w.Index]
	all := q.ready
	q.ready = nil
	for _, r := range all {
		if r.lease.Backend().Drained() {
			s.prepared.Add(-1)
			r.ch.Close(wsproto.CodeNormal, "")
		} else {
			q.ready = append(q.ready, r)
		}
	}
	s.refill(w)
}

// TargetOf returns the index of a client's backend, or -1 if it has none of the configured ones. served is what
// [session.Served] returns for the client's conversation, on whose loop TargetOf must be called.
func (s *Service) TargetOf(served any) int {
	if p, ok := served.(*pair); ok && p.s == s && p.state >= stateDialing {
		return p.lease.Backend().Index
	}
	return -1
}
