package balancers

import (
	"fmt"
	"strconv"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
)

// New returns the balancers of a member, with the sticky cookie settings of each balancer service in o.Config.
func New(o Options) (*Balancers, error) {
	l := &Balancers{Options: o, cookies: make(map[string]*balance.Affinity), bound: make(map[string]*balance.Affinity)}
	for _, s := range o.Config.Services {
		if s.Broadcast != nil && s.Broadcast.Resume > 0 {
			// A member that has just joined needs 4 times kz:resume.skew to learn its first event IDs. The factor 6
			// adds a margin.
			l.known = max(l.known, 6*s.Broadcast.ResumeSkew)
		}
		if s.Type != "balancer" || s.Balancer.Affinity == balance.NoAffinity {
			continue
		}
		aff, err := l.affinityOf(s)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Pos, err)
		}
		for _, a := range s.Accepts {
			l.bound[a.URI.String()] = aff
		}
		l.cookies[s.Name] = aff
	}
	return l, nil
}

// Activate applies this configuration's settings to the table of targets, which is shared across reloads.
func (l *Balancers) Activate() {
	l.Table.OnlyObserves.Store(l.Config.Gateway.ObservesIllMembers)
	l.Table.Configure(l.Config.Gateway.RebalanceRate > 0, l.bound)
}

func (l *Balancers) affinityOf(s *conf.Service) (*balance.Affinity, error) {
	p := s.Balancer
	keys, err := l.affinityKeys()
	if err != nil {
		return nil, err
	}
	return balance.NewAffinity(balance.AffinityOptions{
		Service: s.Name, Keys: keys, TTL: p.AffinityTTL,
		SameSite: p.AffinitySameSite, Domain: p.AffinityDomain,
	})
}

func (l *Balancers) affinityKeys() (keys []balance.Key, err error) {
	c := l.Config.Cluster
	if c == nil {
		return []balance.Key{balance.DeriveKey(api.StandaloneID)}, nil
	}
	for _, k := range c.AffinityKeys {
		id, err := strconv.ParseUint(k.ID, 16, 8)
		if err != nil {
			return nil, fmt.Errorf("affinity key id %q: %w", k.ID, err)
		}
		keys = append(keys, balance.Key{ID: byte(id), Secret: k.Key})
	}
	if c.AffinityKeyFile == "" {
		// The key derived from the cluster name signs cookies if the cluster has no key. Its cookies stay valid when
		// the cluster gets one, until the client's next request replaces them.
		keys = append(keys, balance.DeriveKey(c.Name))
	}
	return keys, nil
}
