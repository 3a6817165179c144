package setup

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
)

// A pool is the named pool of several routes that have the same servers.
type pool struct {
	Name      string
	Addresses []string // Addresses are the servers' URIs without a path, as the first route lists them.

	first         string // first is the Route of its first backend.
	hasWebSockets bool   // A route takes only WebSockets, whose connections last long.
}

// splitConnects returns the addresses of the servers of b, and the path and query that it requests from them. ok is
// false if b has no servers, or requests different paths, so that it cannot use a pool.
func (b backEnd) splitConnects() (addresses []conf.URI, target string, ok bool) {
	for i, connect := range b.Connects() {
		u, err := conf.ParseBackend(connect, "")
		own := u.Path
		if u.Query != "" {
			own += "?" + u.Query
		}
		if err != nil || i > 0 && own != target {
			return nil, "", false
		}
		u.Path, u.Query, target = "", "", own
		addresses = append(addresses, u)
	}
	return addresses, target, len(addresses) > 0 && !b.IsLogin
}

// servers returns a list that is equal for backends that can share a pool, or nil if b cannot use one. An HTTP server
// and a WebSocket server at one address are the same.
func (b backEnd) servers() (list []string) {
	addresses, _, ok := b.splitConnects()
	if !ok {
		return nil
	}
	for _, u := range addresses {
		list = append(list, u.HTTP().String())
	}
	slices.Sort(list)
	return list
}

// assignPools gives a pool to each group of routes that have the same servers, in any order.
func assignPools(routes []backEnd) {
	servers, taken := make([][]string, len(routes)), make(map[string]bool)
	for i := range routes {
		routes[i].Pool, servers[i] = nil, routes[i].servers()
	}
	for i := range routes {
		for j := i + 1; j < len(routes); j++ {
			if servers[i] == nil || routes[j].Pool != nil || !slices.Equal(servers[i], servers[j]) {
				continue
			}
			if routes[i].Pool == nil {
				routes[i].Pool = newPool(routes[i], uniqueSuffix(taken, "app"))
				taken[routes[i].Pool.Name] = true
			}
			routes[j].Pool = routes[i].Pool
			routes[j].Pool.hasWebSockets = routes[j].Pool.hasWebSockets || !routes[j].HTTP()
		}
	}
}

func newPool(first backEnd, name string) *pool {
	p := &pool{Name: name, first: first.Route, hasWebSockets: !first.HTTP()}
	addresses, _, _ := first.splitConnects()
	for _, u := range addresses {
		p.Addresses = append(p.Addresses, u.String())
	}
	return p
}

// PoolConnect returns the connect URI by which the service of b uses its pool.
func (b backEnd) PoolConnect() string {
	_, target, _ := b.splitConnects()
	return conf.PoolType + "://" + b.Pool.Name + target
}

// Pools returns a plan for each pool to generate, which is that of its first route.
func (p *Plan) Pools() (list []*Plan) {
	for _, b := range p.routes {
		if b.Pool != nil && b.Pool.first == b.Route {
			s := *p
			s.back = b
			list = append(list, &s)
		}
	}
	return list
}
