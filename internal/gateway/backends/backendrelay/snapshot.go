package backendrelay

import (
	"net/netip"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
)

// A LinkSnapshot is the snapshot of a relayed connection for a binary upgrade.
type LinkSnapshot struct {
	Member, Backend       int // These are the numbers of the two connections in the snapshot.
	MemberEOF, BackendEOF bool
	Spliced               bool
	Key                   string
	Addr                  netip.AddrPort
}

// Snapshot returns the snapshots of the links on a stopped loop. A link that has not reached its backend is omitted,
// and the other member retries.
func (r *Relays) Snapshot(loop *engine.Loop, p session.Passage) (list []LinkSnapshot) {
	if r.links.Load() == 0 {
		return nil
	}
	loop.Conns(func(_ int, c *engine.Conn, h engine.Handler) {
		if e, ok := h.(*memberEnd); ok && !c.Closing() && e.link.state >= confirming && e.link.backend.Conn != nil {
			if s, ok := e.link.snapshot(p); ok {
				list = append(list, s)
			}
		}
	})
	return list
}

func (k *link) snapshot(p session.Passage) (s LinkSnapshot, ok bool) {
	s = LinkSnapshot{MemberEOF: k.member.SawEOF, BackendEOF: k.backend.SawEOF, Spliced: k.state == spliced, Key: string(k.request.key), Addr: k.request.addr}
	if s.Backend, ok = p.Save(k.backend.Conn.(session.Transport)); ok {
		s.Member, ok = p.Save(k.member.Conn.(session.Transport))
	}
	return s, ok
}

// Restore continues a link in the new process, even if its service was removed, because the client belongs to another
// member.
func (r *Relays) Restore(loop *engine.Loop, s LinkSnapshot, p session.Passage) {
	k := r.newLink(loop)
	k.request, k.service = request{key: key(s.Key), addr: s.Addr}, new(ServiceState)
	k.state, k.member.SawEOF, k.backend.SawEOF = confirming, s.MemberEOF, s.BackendEOF
	if s.Spliced {
		k.state = spliced
	}
	if b := r.active.Load().backends[k.request.key]; b != nil {
		k.service, k.lease = b.service.State, b.service.Pool.NewLease(upstream.Request{})
		k.lease.Restore(b.URI, s.Addr)
		k.ended = k.lease.Detach()
	}
	k.count(1)
	p.Continue(s.Backend, func(t session.Transport) session.Handler {
		k.backend.Conn = t
		p.Continue(s.Member, func(t session.Transport) session.Handler { // Restore it before the backend's TLS delivers buffered data.
			k.member.Conn = t
			return &k.member
		})
		return &k.backend
	})
}
