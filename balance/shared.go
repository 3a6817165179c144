package balance

import (
	"cmp"
	"maps"
	"slices"
)

// Several members may advertise the same target URI, either on purpose behind a load balancer, or because one machine
// was cloned from another. Such a URI counts as one target, so that it gets no more clients than any other.

// A sharedOffer is the target of one of several members that advertise the same URI.
type sharedOffer struct {
	target *Target
	// proxiedStanding says whether the target is available to clients that this member serves or relays.
	proxiedStanding Standing
	// standing says whether the target is available to redirected clients.
	standing Standing
}

// isBetter reports whether s is a better choice than other for a client that is served here or relayed. The offer that
// is more available to such clients wins. Ties go to the local member, which saves a relay, and then to the member
// that is more available to redirected clients.
func (s sharedOffer) isBetter(other sharedOffer) bool {
	return cmp.Or(
		cmp.Compare(s.proxiedStanding, other.proxiedStanding),
		cmp.Compare(truth(other.target.Local), truth(s.target.Local)),
		cmp.Compare(s.standing, other.standing),
	) < 0
}

// bestSharedOffers chooses one member for each URI that several members advertise. Clients that are served here or
// relayed, rather than redirected, go to that member. The caller must hold Directory.mu.
func (d *Directory) bestSharedOffers() map[reference]sharedOffer {
	if d.shared == 0 {
		return nil
	}
	best := make(map[reference]sharedOffer)
	for _, id := range d.order {
		m := d.members[id]
		for _, t := range m.targets {
			ref, s := reference{t.balancer, t.URI}, sharedOffer{t, m.nearStanding(t), m.standing(t)}
			other, ok := best[ref]
			isBest := !ok || s.isBetter(other)
			if d.isShared(t) && isBest {
				best[ref] = s
			}
		}
	}
	return best
}

// A SharedTarget is a target URI that several members advertise.
type SharedTarget struct {
	// URI is the shared accept URI, and Host is its host name or address.
	URI, Host string
	// Members holds the sorted IDs of the members that advertise the URI.
	Members []string
	// IsLikelyClone is true if some other member behind the same balancer shares none of its URIs. That suggests a
	// cloned machine, because behind a load balancer all members would have the same URI.
	IsLikelyClone bool
}

// SharedTargets returns the targets that several members advertise, sorted by URI. It considers only members that are
// up and connected to this one.
func (d *Directory) SharedTargets() (list []SharedTarget) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.shared == 0 {
		return nil
	}
	byURI := make(map[string]SharedTarget)
	for _, id := range d.order {
		m := d.members[id]
		for _, t := range m.targets {
			s := byURI[t.URI]
			takesClients := m.isServing() && !t.disabled
			if takesClients && d.isShared(t) && !slices.Contains(s.Members, id) {
				byURI[t.URI] = SharedTarget{t.URI, t.Host, append(s.Members, id), s.IsLikelyClone || d.hasUnshared(t.balancer)}
			}
		}
	}
	for _, uri := range slices.Sorted(maps.Keys(byURI)) {
		if s := byURI[uri]; len(s.Members) > 1 {
			list = append(list, s)
		}
	}
	return list
}

// isShared reports whether t's URI is advertised more than once for its balancer. The caller must hold Directory.mu.
func (d *Directory) isShared(t *Target) bool { return d.refs[reference{t.balancer, t.URI}] > 1 }

// hasUnshared reports whether some member has targets for the balancer URI, and shares none of them with another
// member. The caller must hold Directory.mu.
func (d *Directory) hasUnshared(balancer string) bool {
	for _, m := range d.members {
		if slices.ContainsFunc(m.targets, func(t *Target) bool { return t.balancer == balancer }) &&
			!slices.ContainsFunc(m.targets, func(t *Target) bool { return t.balancer == balancer && d.isShared(t) }) {
			return true
		}
	}
	return false
}
