package balancers

import (
	"fmt"
	"strconv"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/members"
)

// New makes the affinity of each balancer service.
func New(o Options) (*Balancers, error) {
	l := &Balancers{Options: o, cookies: make(map[string]*balance.Affinity), bound: make(map[string]*balance.Affinity)}
	for _, s := range o.Config.Services {
		if s.Broadcast != nil && s.Broadcast.Resume > 0 { // the first names are there after four times the skew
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

// Activate applies the configuration to the table of targets, which all generations share.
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
		return []balance.Key{balance.DeriveKey(members.StandaloneID)}, nil
	}
	for _, k := range c.AffinityKeys {
		id, err := strconv.ParseUint(k.ID, 16, 8)
		if err != nil {
			return nil, fmt.Errorf("affinity key id %q: %w", k.ID, err)
		}
		keys = append(keys, balance.Key{ID: byte(id), Secret: k.Key})
	}
	if c.AffinityKeyFile == "" {
		// It signs if the cluster has no key. f95c439 signed with it even if there was one: such
		// a cookie counts until the client's next visit, which replaces it.
		keys = append(keys, balance.DeriveKey(c.Name))
	}
	return keys, nil
}
