package gateway

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/gateway/backends"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// A named pool runs as a [service] without routes. Whatever checks, drains, relays or reports the backends of a service
// thus handles those of a pool once, and the pool's users have none to show.

// A namedPool is the [runner] of a kz:pool.
type namedPool struct {
	pool    *upstream.Pool
	options upstream.Options
	users   []*service
	paths   map[poolPath]*dialer.Path
}

// A poolPath identifies a dial path that the users of a pool share, with its cache of TLS sessions.
type poolPath struct {
	backend    int
	tlsTimeout time.Duration // the only part of a path that a user can choose
}

// poolName is the registry key of a pool's state.
type poolName string

func (p *namedPool) Activate()            { p.pool.Activate() }
func (p *namedPool) Start()               { p.pool.Start() }
func (p *namedPool) Stop()                { p.pool.Stop() }
func (p *namedPool) Pool() *upstream.Pool { return p.pool }

// CloseIdle closes the idle connections of all users to drained backends.
func (p *namedPool) CloseIdle() {
	for _, s := range p.users {
		s.run.(idleCloser).CloseIdle()
	}
}

// An idleCloser is a runner whose backends can be drained.
type idleCloser interface{ CloseIdle() }

// buildPools builds the pools that have users, before those.
func (g builder) buildPools() error {
	for _, c := range g.cfg.Pools {
		if len(c.Users) == 0 {
			continue
		}
		if err := g.buildPool(c); err != nil {
			return fmt.Errorf("%s: pool %q: %w", c.Service.Pos, c.Name, err)
		}
	}
	return nil
}

func (g builder) buildPool(c *conf.Pool) error {
	l, p := g.services, &namedPool{paths: make(map[poolPath]*dialer.Path)}
	s := &service{conf: c.Service, serviceState: registry.Lookup[serviceState](g.scope, poolName(c.Name)), run: p}
	s.backends = backends.Service{Config: s.conf, Withdrawn: &s.withdrawn, Log: g.log}
	l.byConf[s.conf], l.renamed[s.conf.Name] = s, s

	prober := c.Prober()
	var list []*upstream.Backend
	for i, u := range prober.Connects {
		path, err := backendPath(g.Gateway, prober, i)
		if err != nil {
			return err
		}
		list = append(list, &upstream.Backend{
			URI: s.conf.Connects[i].String(), Addrs: g.dial.Addrs(prober, u), Probe: makeProbe(g.Gateway, prober, u, path),
			HTTP: prober.HTTPProxy != nil, Opaque: u.Raw(), Datagrams: path.CarriesDatagrams(),
		})
	}
	p.options = upstreamOptions(s, g.Gateway)
	o := p.options
	o.ViewState, o.ProbeTimeout = registry.Lookup[upstream.ViewState](g.scope, s.serviceState), backends.ProbeTimeout(prober)
	for _, user := range c.Users {
		if most := recoveryInterval(user); most > 0 {
			o.MaxBackoff = min(cmp.Or(o.MaxBackoff, most), most)
			o.OnAvailability = func(up bool) { g.backendsChanged(up, p.withdrawing()...) }
		}
	}
	p.pool = upstream.New(list, o, g.log.With("service", s.conf.Name))
	l.pools = append(l.pools, s)
	return g.enableRelay(s)
}

// withdrawing returns the users that refuse clients while all backends are down.
func (p *namedPool) withdrawing() (list []*serviceState) {
	for _, s := range p.users {
		if recoveryInterval(s.conf) > 0 {
			list = append(list, s.serviceState)
		}
	}
	return list
}

// recoveryInterval returns the maximum.recovery.interval of c. It is 0 unless c is withdrawn while its backends are down.
func recoveryInterval(c *conf.Service) time.Duration {
	if c.Proxy == nil {
		return 0
	}
	return c.Proxy.MaximumRecoveryInterval
}

// poolOf returns the named pool that c uses, or nil.
func (l *services) poolOf(c *conf.Service) *namedPool {
	if !c.UsesPool() {
		return nil
	}
	return l.byConf[c.Pool.Service].run.(*namedPool)
}

// backendOwner returns the service that reports the backends of c: its pool, or else c itself.
func (l *services) backendOwner(c *conf.Service) *service {
	if c.Pool != nil {
		c = c.Pool.Service
	}
	return l.byConf[c]
}

// withPools returns the pools, followed by the services.
func (l *services) withPools() []*service { return slices.Concat(l.pools, l.list) }

// backendPath returns the dial path to the connect of c with that index.
func backendPath(g *Gateway, c *conf.Service, index int) (path *dialer.Path, err error) {
	p, key := g.services.poolOf(c), poolPath{index, c.BackendTLSTimeout()}
	if p == nil {
		return g.dial.Path(c, c.Connects[index])
	}
	if p.paths[key] == nil {
		p.paths[key], err = g.dial.Path(c, c.Connects[index])
	}
	return p.paths[key], err
}
