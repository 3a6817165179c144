package gateway

import (
	"context"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/gateway/reload"
	"github.com/kzfast/kzfast/internal/kaazing/snmp"
)

// withoutPools lists only the services, since the MIB has no pools.
type withoutPools struct{ *services }

// Services implements [admin.Services].
func (l withoutPools) Services() []api.Service { return api.WithoutPools(l.services.Services()) }

func makeSNMP(g *Gateway, s *service) error {
	g.services.status.managers = append(g.services.status.managers, s.conf)
	o := snmp.Options{
		Members: view{g.members, g.self}, Services: withoutPools{g.services}, Balancer: g.balancers, Sessions: g.traffic,
		Settings: settings{g.members.ID, g.cfg, g.stores}, Role: api.Viewer, Logger: g.log.With("service", s.conf.Name), Panics: &g.panics,
		Change: func(by api.Operator, method, path string) error {
			return g.management.API.Do(context.Background(), by, method, path)
		},
	}
	o.Asked = func(op string) func(int) { return g.management.API.Asked(op) }
	if roles := g.cfg.Gateway.Operators.Roles; len(roles) > 0 && reload.HasRoles(s.conf.RequireRoles, roles) {
		o.Role = api.Administrator // whoever is let in has the roles of one
	}
	if c := g.cfg.Cluster; c != nil && len(c.Keys) == 0 {
		g.log.Warn("operators' passwords may reach strangers", "service", s.conf.Name,
			"reason", "KAAZING Gateway's Command Center sends them to every member, and without a key any host can join",
			"remedy", "generate a key with kzfast keys --make FILE and set it as <kz:key-file> on every member")
	}
	m := snmp.New(o)
	s.ws, s.run = m, m
	return nil
}
