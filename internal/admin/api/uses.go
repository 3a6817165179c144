package api

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
)

// The target of a drain is a backend's URI, or an address. An address is a host and port without a scheme, such as
// "10.0.0.7:3000" or "app:3000", or a Unix socket, such as "unix:/run/app.sock".

const socketPrefix = "unix:"

// IsAddress reports whether the target of a drain is an address rather than a URI.
func IsAddress(target string) bool {
	return strings.Contains(target, ":") && !strings.Contains(target, "://")
}

// SplitURI splits a backend's canonical URI into its address and its path, which includes the query. An address is
// returned as it is. A pipe has no address, so both results are "" for it.
func SplitURI(uri string) (address, path string) {
	scheme, rest, isURI := strings.Cut(uri, "://")
	switch {
	case !isURI:
		return uri, ""
	case scheme == "pipe":
		return "", ""
	}
	if socket, ok := strings.CutPrefix(rest, socketPrefix); ok && strings.IndexAny(socket, "/@") == 0 {
		socket, path, _ = strings.Cut(socket, ":")
		socket, _ = url.PathUnescape(socket) // a canonical URI has only valid escapes
		return socketPrefix + socket, path
	}
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		return rest[:i], rest[i:]
	}
	return rest, ""
}

// AddressOf returns the address in a backend's canonical URI; see [SplitURI].
func AddressOf(uri string) string {
	address, _ := SplitURI(uri)
	return address
}

// A Use is a backend, or one of its addresses, as one service on one member lists it or gets it from its pool.
type Use struct {
	Service *Service
	Backend *Target
	Row     Address // the entry of [Target.Rows]
	index   int     // the position of Backend in Service.BackEnds
}

// A backendID is equal for all uses that share their connections and their drain.
type backendID struct {
	member, service, pool string
	index                 int
}

func (u Use) id() backendID {
	if u.Service.Pool != "" {
		return backendID{member: u.Service.Member, pool: u.Service.Pool, index: u.index}
	}
	return backendID{member: u.Service.Member, service: cmp.Or(u.Service.Parent, u.Service.Name), index: u.index}
}

// allUses returns a use, without a row, for each backend of each service.
func allUses(services []Service) (all []Use) {
	pools := make(map[backendID]*Service)
	for i := range services {
		if s := &services[i]; s.IsPool() {
			pools[Use{Service: s}.id()] = s
		}
	}
	for i := range services {
		s, backends := &services[i], services[i].BackEnds
		if pool := pools[Use{Service: s}.id()]; pool != nil && !s.IsPool() && len(s.Connects) == len(pool.BackEnds) {
			backends = make([]Target, len(s.Connects))
			for j, uri := range s.Connects {
				backends[j] = pool.BackEnds[j].usedAs(uri)
			}
		}
		for j := range backends {
			all = append(all, Use{Service: s, Backend: &backends[j], index: j})
		}
	}
	return all
}

// usedAs returns a pool's backend with the scheme and path of uri, at which a service connects to it.
func (t *Target) usedAs(uri string) Target {
	scheme, _, _ := strings.Cut(uri, "://")
	_, path := SplitURI(uri)
	used := *t
	used.URI, used.Addresses = uri, slices.Clone(t.Addresses)
	for i, a := range used.Addresses {
		if !IsAddress(a.URI) {
			used.Addresses[i].URI = scheme + "://" + AddressOf(a.URI) + path
		}
	}
	return used
}

// addresses returns the addresses of the servers that u stands for. A whole backend has that in its URI, that of its
// transport, and those to which its name resolves.
func (u Use) addresses() []string {
	list := []string{AddressOf(u.Row.URI)}
	if u.Row.URI == u.Backend.URI {
		list = append(list, u.Backend.Transport)
		for _, a := range u.Backend.Addresses {
			list = append(list, AddressOf(a.URI))
		}
	}
	return slices.DeleteFunc(list, func(address string) bool { return address == "" })
}

// FindUses returns what a drain of target reaches in the given services, or only in the one named service. others are
// the remaining uses of the same servers, on the members that the drain reaches.
//
// A drain in one service of a pool reaches them all. An address reaches every backend that has it. A host name also
// reaches the backends that are written as one of its IP addresses, but not those with another name, which may be
// another site behind the same load balancer.
func FindUses(services []Service, target, service string) (reached, others []Use) {
	all := allUses(services)
	named := withRows(all, func(u Use) (Address, bool) { return u.Backend.Find(target) })
	if IsAddress(target) {
		resolved := addressesByMember(named)
		named = withRows(all, func(u Use) (Address, bool) {
			if row, ok := u.Backend.Find(target); ok {
				return row, true
			}
			return u.Backend.whole(), len(u.Backend.Addresses) == 0 && slices.ContainsFunc(resolved[u.Service.Member], u.Backend.hasAddress)
		})
	}
	reached = slices.DeleteFunc(named, func(u Use) bool {
		return u.Service.Type == "broadcast" || service != "" && service != u.Service.Name // a source has no clients to drain
	})
	rows := make(map[backendID]Address)
	for _, u := range reached {
		rows[u.id()] = u.Row
	}
	reached = withRows(all, func(u Use) (Address, bool) { // with the services that share a backend that is reached
		row, ok := rows[u.id()]
		if !ok {
			return row, false
		}
		return u.Backend.Find(cmp.Or(AddressOf(row.URI), u.Backend.URI))
	})
	servers := addressesByMember(reached)
	return reached, withRows(all, func(u Use) (Address, bool) {
		_, isReached := rows[u.id()]
		for _, address := range servers[u.Service.Member] {
			if row, ok := u.Backend.Find(address); ok {
				return row, !isReached
			}
		}
		return Address{}, false
	})
}

// withRows returns the uses for which find returns a row, each with that row.
func withRows(uses []Use, find func(Use) (Address, bool)) (found []Use) {
	for _, u := range uses {
		if row, ok := find(u); ok {
			u.Row = row
			found = append(found, u)
		}
	}
	return found
}

func addressesByMember(uses []Use) map[string][]string {
	addresses := make(map[string][]string)
	for _, u := range uses {
		for _, address := range u.addresses() {
			if member := u.Service.Member; !slices.Contains(addresses[member], address) {
				addresses[member] = append(addresses[member], address)
			}
		}
	}
	return addresses
}

// Connections returns the number of connections that the uses have. It counts those that several services list once.
func Connections(uses []Use) (n int) {
	most := make(map[backendID]int)
	for _, u := range uses {
		most[u.id()] = max(most[u.id()], u.Row.Sessions)
	}
	for _, sessions := range most {
		n += sessions
	}
	return n
}

// ServiceNames returns the sorted names of the services that have the uses. The WebSocket service of an http.proxy is
// represented by the http.proxy, and a pool by its services.
func ServiceNames(uses []Use) (names []string) {
	for _, u := range uses {
		if !u.Service.IsPool() {
			names = append(names, cmp.Or(u.Service.Parent, u.Service.Name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// NameServices returns the [ServiceNames] of the uses for a sentence, as in "services api, chat and page". It
// only counts the rest of a long list.
func NameServices(uses []Use) string {
	names := ServiceNames(uses)
	if len(names) < 2 {
		return "service " + strings.Join(names, "")
	}
	return "services " + Enumerate(names)
}
