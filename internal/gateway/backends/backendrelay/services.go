package backendrelay

import (
	"bytes"
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Relays is the process's state for relaying backend connections, both through other members and for them. Its methods
// are safe for any goroutine.
type Relays struct {
	directory directory
	active    atomic.Pointer[Services]
	stop      atomic.Pointer[stop] // stop is this member's announced shutdown, or nil.
	wakeup    chan struct{}
	links     atomic.Int64 // links counts the relayed connections that have reached a backend.
	updating  sync.Mutex   // updating serializes updates, since two generations overlap during a reload.
}

// New returns an empty [Relays].
func New() *Relays { return &Relays{wakeup: make(chan struct{}, 1)} }

// HandleEvent schedules an update of the other members' offers after a cluster event. It does not block.
func (r *Relays) HandleEvent(e cluster.Event) {
	if e.Kind != cluster.Load && e.Kind != cluster.Told {
		r.wake()
	}
}

// ReadOffers reads which backends the other members offer to relay to. It is called at startup, so that the first
// clients can already be relayed.
func (r *Relays) ReadOffers(c *cluster.Cluster) {
	r.updating.Lock()
	defer r.updating.Unlock()
	r.directory.update(c)
}

func (r *Relays) wake() { tasks.Signal(r.wakeup) }

// Services are the services of one generation that have kz:connect.relay.
type Services struct {
	Workers func() []*session.Worker // Workers returns the workers of all event loops.
	// TimeOut closes the connections to the cluster ports of members that have been dead for SilenceTimeout. It is
	// never called if SilenceTimeout is 0.
	TimeOut        func([]netip.AddrPort)
	SilenceTimeout time.Duration

	relays   *Relays
	log      *slog.Logger
	isFull   func() bool
	list     []*Service
	backends map[key]*backend
	offered  atomic.Pointer[[]byte] // offered is the offer in this member's latest advert.
	warnOnce sync.Once
}

// NewServices returns an empty list. isFull reports whether the member has no room for another connection.
func (r *Relays) NewServices(log *slog.Logger, isFull func() bool) *Services {
	return &Services{relays: r, log: log, isFull: isFull, backends: make(map[key]*backend)}
}

// A Service is one service with its pool. It implements [upstream.Peers].
type Service struct {
	Config    *conf.Service
	Pool      *upstream.Pool
	Withdrawn *atomic.Bool
	CloseIdle func()                               // CloseIdle closes the idle connections to drained endpoints.
	Path      func(conf.URI) (*dialer.Path, error) // Path returns the dial path for a connect URI.
	State     *ServiceState

	directory   *directory
	keys        []key           // keys has the key of each backend, or "" if it cannot be relayed.
	tlsTimeouts []time.Duration // by backend; see [dialer.Path]
}

// A ServiceState is the part of a service that outlasts reloads.
type ServiceState struct {
	links  atomic.Int64
	status upstream.RelayStatus // status is the result of the latest update. Relays.updating guards it.
}

// A backend is one <connect> of a service, with the path by which this member dials it for others.
type backend struct {
	*upstream.Backend
	service *Service
	path    *dialer.Path
}

// Add enables relays for a service, while its generation is built.
func (all *Services) Add(s *Service) error {
	s.directory, s.keys = &all.relays.directory, make([]key, len(s.Config.Connects))
	s.tlsTimeouts = make([]time.Duration, len(s.keys))
	for i, connect := range s.Config.Connects {
		if !s.Config.CanRelay(connect) {
			continue
		}
		path, err := s.Path(connect)
		if err != nil {
			return err
		}
		s.keys[i], s.tlsTimeouts[i] = keyOf(s.Config, connect), path.TLSTimeout
		all.backends[s.keys[i]] = &backend{s.Pool.Backends()[i], s, path}
	}
	s.Pool.SetPeers(s)
	all.list = append(all.list, s)
	return nil
}

// Offer implements [upstream.Peers].
func (s *Service) Offer() bool {
	for i, k := range s.keys {
		if s.directory.offers(k, func(addr netip.AddrPort) bool { return s.relaysTo(i, addr) }) {
			return true
		}
	}
	return false
}

// relaysTo reports whether connections to an address of the backend with that index may be relayed, by or for this member.
func (s *Service) relaysTo(backend int, addr netip.AddrPort) bool {
	return s.keys[backend] != "" && s.Config.RelaysTo(s.Config.Connects[backend], addr.Addr())
}

// Routes implements [upstream.Peers].
func (s *Service) Routes(b *upstream.Backend) []upstream.Route {
	routes := s.directory.routes(s.keys[b.Index], s.tlsTimeouts[b.Index])
	return slices.DeleteFunc(routes, func(r upstream.Route) bool { return !s.relaysTo(b.Index, r.Addr) })
}

// reachable returns the backend endpoints to which this member can relay connections for other members.
func (s *Service) reachable() []*upstream.Endpoint {
	if s.Withdrawn.Load() {
		return nil
	}
	return slices.DeleteFunc(s.Pool.Reachable(), func(e *upstream.Endpoint) bool { return !s.relaysTo(e.Backend.Index, e.Addr) })
}

// Activate makes these services handle new relay requests.
func (all *Services) Activate() { all.relays.active.Store(all) }

// Offer returns the encoded list of backend addresses to which this member can relay, for its next advertisement to the
// cluster.
func (all *Services) Offer() []byte {
	b := all.encodeOffer()
	all.offered.Store(&b)
	return b
}

func (all *Services) encodeOffer() (b []byte) {
	for _, s := range all.list {
		endpoints, before := s.reachable(), len(b)
		slices.SortFunc(endpoints, func(x, y *upstream.Endpoint) int { // Sort, because DNS rotates its answers.
			return cmp.Or(x.Backend.Index-y.Backend.Index, x.Addr.Compare(y.Addr))
		})
		for i, e := range endpoints {
			if i == 0 || e.Backend != endpoints[i-1].Backend {
				b = appendKey(b, s.keys[e.Backend.Index])
			}
			b = appendAddr(b, e.Addr)
		}
		if len(endpoints) == 0 && !s.Withdrawn.Load() && s.Pool.NeedsRelay() {
			for _, k := range s.keys {
				b = appendKey(b, k)
			}
		}
		if len(b) > maxOfferBytes {
			b = b[:before]
			all.warnOnce.Do(func() {
				all.log.Warn("too many backend addresses to offer all of them to other members; turn kz:connect.relay off for some services",
					"service", s.Config.Name, "limit", maxOfferBytes)
			})
		}
	}
	if stop := all.relays.stop.Load(); stop != nil {
		b = stop.append(b)
	}
	return b
}

// Run tracks the peers' offers, and calls republish when this member's own offer has changed. It returns when ctx ends.
func (all *Services) Run(ctx context.Context, c *cluster.Cluster, republish func()) {
	for len(all.list) > 0 && ctx.Err() == nil {
		if carriers := all.update(c); len(carriers) > 0 {
			all.leavePeers(ctx, c.Others(), carriers)
		}
		if offered := all.offered.Load(); offered == nil || !bytes.Equal(*offered, all.encodeOffer()) {
			republish()
		}
		select {
		case <-ctx.Done():
		case <-all.relays.wakeup:
		case <-tasks.AfterAligned(time.Second):
		}
	}
}

// update rereads which backends the other members can relay to. It returns the cluster addresses of the members that
// currently relay for this one.
func (all *Services) update(c *cluster.Cluster) (carriers []netip.AddrPort) {
	all.relays.updating.Lock()
	defer all.relays.updating.Unlock()
	all.relays.directory.update(c)
	for _, s := range all.list {
		before, now := s.State.status, s.Pool.RelayStatus()
		if !s.Pool.IsActive() {
			continue
		}
		if now.Retirements != before.Retirements {
			s.CloseIdle()
		}
		all.logChange(s, before, now)
		s.State.status = now
		carriers = slices.AppendSeq(carriers, maps.Keys(now.Clients))
	}
	return carriers
}
