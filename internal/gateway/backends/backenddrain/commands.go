package backenddrain

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/secrets"
	"github.com/kzfast/kzfast/internal/util/unixsock"
)

// Normalize returns the URI under which services list the backend that an operator has typed. For a host and port with
// no scheme, or with one that no backend can have, it returns the canonical address.
func Normalize(typed string) string {
	switch u, err := conf.ParseBackend(typed, ""); {
	case err != nil:
		if address, path := api.SplitURI(strings.TrimSpace(typed)); path == "" || path == "/" {
			if u, err := conf.ParseURI("tcp://" + strings.TrimSuffix(address, "/")); err == nil {
				return u.Authority()
			}
		}
	case conf.SocketURI(u.Scheme, typed) != strings.TrimSpace(typed): // The operator has typed a socket's address, not a backend URI.
		return unixsock.Prefix + u.Socket
	default:
		typed = u.String()
	}
	return secrets.Hide(typed)
}

// existing returns the backends and currently resolved addresses that s names, or an error if there are none. d.mu must
// be held.
func (d *Drains) existing(s subject) ([]match, error) {
	list := slices.DeleteFunc(d.matches(s), func(m match) bool { return !m.exists() })
	if len(list) == 0 {
		return nil, fmt.Errorf("no service on this member balances clients to %s", s.URI)
	}
	return list, nil
}

// discoverTime is the timeout of Discover. One admin command may call Discover twice, and both calls must fit into the
// 2 s for which a cluster member waits for another's response.
const discoverTime = 800 * time.Millisecond

// Discover refreshes the DNS addresses of all backends of the services that uri may belong to.
func (d *Drains) Discover(uri, service string) {
	d.mu.Lock()
	backends, list := d.backends, d.matches(subject{uri, service})
	d.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), discoverTime)
	defer cancel()
	services, isDone := make(map[string]bool), make(map[*upstream.Backend]bool)
	for _, m := range list {
		services[m.Service] = true
	}
	var lookups sync.WaitGroup
	for _, b := range backends {
		if services[b.Service] && !isDone[b.Backend] { // The services of a pool share its backends.
			isDone[b.Backend] = true
			lookups.Go(func() { b.Discover(ctx) })
		}
	}
	lookups.Wait()
}

// DrainBackEnd drains a backend or an address on this member, for one service or, without a name, for all.
func (d *Drains) DrainBackEnd(uri, service string, deadline time.Duration, force bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	o := d.newOrder(subject{uri, service}, deadline)
	list, err := d.existing(o.subject)
	if err != nil {
		return err
	}
	stranded := d.strandedBy(list)
	for _, m := range list {
		if !force && stranded[m.Service] {
			return api.NoOtherBackend(m.Service)
		}
	}
	others := slices.DeleteFunc(sorted(d.local, d.shared), func(p order) bool { return !p.isDrain() || p.subject == o.subject })
	if len(others) >= maxDrains {
		return fmt.Errorf("%d backends are drained already, which is the limit; undrain some, such as %s", len(others), others[0].URI)
	}
	d.local.merge(o)
	d.reconcile()
	return nil
}

// drainedOrIn returns a function that reports whether an endpoint is drained, or is among those in leaving.
func drainedOrIn(leaving []match) func(*upstream.Endpoint) bool {
	type server struct {
		backend *upstream.BackendState
		addr    netip.AddrPort // zero for all addresses
	}
	isLeaving := make(map[server]bool)
	for _, m := range leaving {
		isLeaving[server{m.BackendState, m.addr}] = true
	}
	return func(e *upstream.Endpoint) bool {
		return e.Drained() || isLeaving[server{backend: e.Backend.BackendState}] || isLeaving[server{e.Backend.BackendState, e.Addr}]
	}
}

// strandedBy returns the services that have no healthy server other than those in leaving. d.mu must be held.
func (d *Drains) strandedBy(leaving []match) map[string]bool {
	stranded, isOut := make(map[string]bool), drainedOrIn(leaving)
	for _, m := range leaving {
		stranded[m.Service] = true
	}
	for i := range d.backends {
		if b := &d.backends[i]; stranded[b.Service] && b.isAlternative(isOut) {
			delete(stranded, b.Service)
		}
	}
	return stranded
}

// isAlternative reports whether b has a healthy server that accepts clients and is not out. A server that is reachable
// only through another member counts too.
func (b *Backend) isAlternative(isOut func(*upstream.Endpoint) bool) bool {
	if b.CanRelayWithout(isOut) {
		return true
	}
	if replicas := b.Replicas(); replicas != nil {
		return slices.ContainsFunc(replicas, func(e *upstream.Endpoint) bool { return e.Up() && !e.Untested() && !isOut(e) })
	}
	current, _ := b.Addresses()
	return b.Up() && len(current) > 0 && !slices.ContainsFunc(current, isOut)
}

// recheckTime is how long an undrain waits for its health checks. It must be shorter than the 2 s for which a cluster
// member waits for another's response.
const recheckTime = time.Second

// UndrainBackEnd ends a drain on this member, and probes the backend. down is the reason why the probe failed, or "".
func (d *Drains) UndrainBackEnd(uri, service string) (down string, err error) {
	list, err := d.undrain(subject{uri, service})
	if err != nil {
		return "", err
	}
	if len(list) == 0 {
		return "no service has this address any more", nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), recheckTime)
	defer cancel()
	reasons := make([]string, len(list))
	var probes sync.WaitGroup
	for i, m := range list {
		recheck := m.Recheck
		if endpoints := m.endpoints(); m.addr.IsValid() && len(endpoints) > 0 {
			recheck = endpoints[0].Recheck
		}
		probes.Go(func() {
			if err := recheck(ctx); err != nil {
				reasons[i] = outage.Reason(err)
			}
		})
	}
	probes.Wait()
	return cmp.Or(reasons...), nil
}

func (d *Drains) undrain(s subject) ([]match, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	o := d.newOrder(s, 0).ended()
	list, err := d.existing(s)
	if err != nil && !d.remembers(s.URI) {
		return nil, err
	}
	for _, m := range list {
		if m.addr.IsValid() && m.Drained() {
			return nil, fmt.Errorf("all of %s is drained; undrain that instead", m.ListedAs)
		}
	}
	d.local.merge(o)
	d.reconcile()
	return list, nil
}

// WasDrained reports whether uri is a recently drained address that no longer belongs to any service.
func (d *Drains) WasDrained(uri string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.remembers(uri)
}

func (d *Drains) remembers(uri string) bool {
	list := d.matches(subject{URI: uri})
	return len(list) > 0 && !slices.ContainsFunc(list, match.exists) &&
		slices.ContainsFunc(sorted(d.local, d.shared), func(o order) bool { return api.AddressOf(o.URI) == api.AddressOf(uri) })
}

// ShareDrain publishes a drain to the cluster, so that it also reaches members that are partitioned or start later.
func (d *Drains) ShareDrain(uri, service string, deadline time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.share(d.newOrder(subject{uri, service}, deadline))
}

// ShareUndrain publishes an undrain to the cluster, as [Drains.ShareDrain] does for a drain.
func (d *Drains) ShareUndrain(uri, service string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.share(d.newOrder(subject{uri, service}, 0).ended())
}

func (d *Drains) share(o order) {
	if d.exchange.cluster != nil {
		d.shared.merge(o)
		d.reconcile()
	}
}
