package proxy

import (
	"github.com/kzfast/kzfast/internal/service/mode"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/wsproto"
)

// CloseIdle replaces the prepared connections to backends that are drained. Safe for any goroutine.
func (s *Service) CloseIdle() { s.postToPools(s.closeDrained) }

func (s *Service) closeDrained(w *session.Worker) {
	q := &s.pools[w.Index]
	all := q.ready
	q.ready = nil
	for _, r := range all {
		if r.lease.Endpoint().Drained() {
			s.prepared.Add(-1)
			r.ch.Close(wsproto.CodeNormal, "")
		} else {
			q.ready = append(q.ready, r)
		}
	}
	s.refill(w)
}

// Lease implements [upstream.Leaseholder].
func (p *pair) Lease() *upstream.Lease { return &p.lease }

// OutlastsBackend implements [session.Pair].
func (p *pair) OutlastsBackend() bool { return p.handover != nil && p.s.o.Handover == mode.OnAnyEnd }
