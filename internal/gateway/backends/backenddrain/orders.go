package backenddrain

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

const (
	// maxDrains is the maximum number of backend drains that can be in effect at once.
	maxDrains = 256
	// maxOrders is the maximum number of drain and undrain commands that one set stores.
	maxOrders = 2 * maxDrains
	// undrainMemory is how long an undrain command is remembered, so that it reaches members that have missed it.
	undrainMemory = 24 * time.Hour
)

// A subject is the backend or address, and optionally the service, that a drain command names.
type subject struct {
	URI     string `json:"uri"`               // URI names a backend or one of its addresses; see [api.IsAddress].
	Service string `json:"service,omitempty"` // Service is "" for all services.
}

// addr returns the IP address and port or the Unix socket that s names, or the zero value if s has a host name.
func (s subject) addr() netip.AddrPort {
	if path, ok := strings.CutPrefix(s.URI, unixsock.Prefix); ok {
		return unixsock.Addr(path)
	}
	addr, _ := netip.ParseAddrPort(api.AddressOf(s.URI))
	return addr
}

// An order is a drain or an undrain. Times are in Unix nanoseconds. Other releases read its JSON, so only add fields.
type order struct {
	subject
	// Version orders the commands. It is the time of the command, raised if necessary to exceed every version that the
	// issuing member knew.
	Version int64 `json:"version"`
	Until   int64 `json:"until,omitempty"` // Until is the deadline, or 0 for none.
	Ended   int64 `json:"ended,omitempty"` // Ended is the time of an undrain, or 0 for a drain.
}

func (o order) isDrain() bool { return o.Version != 0 && o.Ended == 0 }

func (o order) deadline() time.Time {
	if o.Until == 0 {
		return time.Time{}
	}
	return time.Unix(0, o.Until)
}

// compare is a total order, so that all members pick the same winner. Within one version, the undrain wins.
func (o order) compare(p order) int {
	return cmp.Or(cmp.Compare(o.Version, p.Version), cmp.Compare(o.Ended, p.Ended), cmp.Compare(o.Until, p.Until),
		cmp.Compare(o.URI, p.URI), cmp.Compare(o.Service, p.Service))
}

// orders holds the latest drain or undrain command for each backend or address.
type orders map[subject]order

func (s orders) merge(o order) {
	if o.compare(s[o.subject]) > 0 {
		s[o.subject] = o
	}
}

// sorted returns the orders of the sets, the oldest first.
func sorted(sets ...orders) []order {
	var list []order
	for _, s := range sets {
		list = slices.AppendSeq(list, maps.Values(s))
	}
	slices.SortFunc(list, order.compare)
	return list
}

// renamed returns the orders under the new names of their services, without those whose service is gone.
func (s orders) renamed(newName func(string) string) orders {
	next := orders{}
	for _, o := range s {
		if o.Service != "" {
			if o.Service = newName(o.Service); o.Service == "" {
				continue
			}
		}
		next.merge(o)
	}
	return next
}

// newOrder returns a drain command whose version exceeds that of all known commands, even if the members' clocks
// differ. d.mu must be held.
func (d *Drains) newOrder(s subject, deadline time.Duration) order {
	d.receive()
	now := time.Now()
	o := order{subject: s, Version: now.UnixNano()}
	if all := sorted(d.local, d.shared); len(all) > 0 {
		o.Version = max(o.Version, all[len(all)-1].Version+1)
	}
	if deadline > 0 {
		const century = 100 * 365 * 24 * time.Hour // A much longer deadline would overflow.
		o.Until = now.Add(min(deadline, century)).UnixNano()
	}
	return o
}

// ended returns an undrain command that cancels the drain o. It keeps the version of o, so it cancels no later drain.
func (o order) ended() order {
	o.Until, o.Ended = 0, time.Now().UnixNano()
	return o
}

// prune deletes undrain commands that are too old or too numerous, unless they may exempt a backend from a broader
// drain that is still active. It deletes drains only if the two sides of a healed partition together exceed maxOrders.
// d.mu must be held.
func (d *Drains) prune() {
	drains := slices.DeleteFunc(sorted(d.local, d.shared), func(o order) bool { return !o.isDrain() })
	isException := func(undrain order) bool {
		isOlder := func(o order) bool { return o.Version <= undrain.Version }
		address := api.AddressOf(undrain.URI)
		_, err := netip.ParseAddrPort(address) // A host name may cover any address.
		return slices.ContainsFunc(drains, func(o order) bool {
			return isOlder(o) && (err != nil || api.AddressOf(o.URI) == address || o.isHostPort() && !o.addr().IsValid())
		})
	}
	for _, set := range []orders{d.local, d.shared} {
		list := sorted(set)
		slices.SortStableFunc(list, func(a, b order) int { return cmp.Compare(a.Ended, b.Ended) })
		for _, o := range list {
			isDue := len(set) > maxOrders || time.Since(time.Unix(0, o.Ended)) > undrainMemory
			if !o.isDrain() && isDue && !isException(o) {
				delete(set, o.subject)
			}
		}
		for _, o := range sorted(set)[:max(len(set)-maxOrders, 0)] {
			d.o.Log.Warn("too many backend drains: the oldest is forgotten", "backend", o.URI, "limit", maxOrders)
			delete(set, o.subject)
		}
	}
}
