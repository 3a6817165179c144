package upstream

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kzfast/kzfast/internal/util/resolver"
)

// A DNS answer may list only some addresses of a name, so an address that it omits can still have sticky sessions. Such
// an endpoint remains available to those sessions until it fails or Options.DNSRetention has passed. It is probed
// meanwhile, so that a stopped server is dropped before its address is reassigned to another server.
//
// A client that is pinned to an omitted address may always use it, since its session is there. A client whose key only
// hashes to that address may be new, and uses it only while the DNS answers seem to be partial.

// MaxDNSRetention is how long the resolver remembers an address that DNS answers omit. It is long enough for an address
// that is still in service to reappear in a rotating answer.
const MaxDNSRetention = 10 * time.Minute

// deadAlarmTime is how long the alarm for a failed address stays raised while DNS answers, which may be incomplete,
// omit that address. After that time, the address has probably been removed on purpose.
const deadAlarmTime = 2 * time.Minute

// addresses returns the addresses in the latest DNS answer for b, and those that only earlier answers had. An address
// may occur more than once; its first occurrence counts.
func (p *Pool) addresses(b *Backend) ([]netip.AddrPort, []resolver.Omitted) {
	if p.o.Resolver == nil || b.Index >= len(p.o.Hosts) {
		return b.Addrs(), nil
	}
	host := p.o.Hosts[b.Index]
	before := p.o.Resolver.Omitted(host) // read before and after, so that a concurrent lookup cannot hide an address
	listed := b.Addrs()
	return listed, slices.DeleteFunc(slices.Concat(p.o.Resolver.Omitted(host), before), p.hasForgotten)
}

// hasForgotten reports whether an address has been omitted for longer than Options.DNSRetention. With the maximum
// retention, the resolver expires addresses itself.
func (p *Pool) hasForgotten(o resolver.Omitted) bool {
	d := p.o.DNSRetention
	return 0 < d && d < MaxDNSRetention && time.Since(o.Since) >= d
}

// addOmitted adds to r the addresses of b that earlier DNS answers had and the latest one lacks. known has the existing
// endpoints, whose state is reused. placed is the set of endpoints already in r, and is updated.
func (r *resolution) addOmitted(b *Backend, port uint16, omitted []resolver.Omitted, known map[endpointKey]*Endpoint, placed map[endpointKey]bool) {
	s, seen := &r.byBackend[b.Index], make(map[netip.Addr]bool)
	hasPins := b.pool.pinsSessions()
	for _, o := range omitted {
		addr := netip.AddrPortFrom(o.Addr, port)
		isUnneeded := o.Removed && !hasPins
		if isUnneeded || placed[b.keyAt(addr)] || seen[o.Addr] {
			continue
		}
		seen[o.Addr] = true
		switch e := b.endpointAt(addr, known); {
		case e.hasFailed():
			r.failed = append(r.failed, e)
			if e.Drained() { // the server was stopped on purpose, so it must raise no alarm after its drain expires
				e.lastDrained.Store(r.at.UnixNano())
			} else if !o.Removed && r.at.Sub(o.Since) < deadAlarmTime && o.Since.UnixNano() > e.lastDrained.Load() {
				s.retired, s.dead = append(s.retired, e), append(s.dead, e)
			}
		case o.Removed:
			s.retired, r.removed = append(s.retired, e), append(r.removed, e)
		default:
			s.retired, s.omitted = append(s.retired, e), append(s.omitted, e)
		}
	}
	for _, e := range s.retired {
		placed[e.key()] = true
	}
}

// isListed reports whether r.candidates[i] is in the latest DNS answer.
func (r *resolution) isListed(i int) bool { return i < len(r.endpoints) }

// isCandidateFor reports whether l may use r.candidates[i]. An endpoint that DNS no longer lists is only for sticky
// clients.
func (r *resolution) isCandidateFor(i int, l *Lease, policy Policy) bool {
	if r.isListed(i) {
		return true
	}
	e := r.candidates[i]
	if policy != Hash || e.hasFailed() {
		return false
	}
	return l.pin == e.id || i < len(r.endpoints)+len(r.omitted)
}

// changesOmitted reports whether r differs from old in the endpoints that DNS no longer lists.
func (r *resolution) changesOmitted(old *resolution) bool {
	return !slices.Equal(r.omitted, old.omitted) || !slices.Equal(r.removed, old.removed) || !slices.Equal(r.failed, old.failed)
}
