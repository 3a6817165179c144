// Package backenddrain takes backends and single addresses out of rotation, on one member or in the whole cluster.
//
// Each drain or undrain of an operator is an order. It names a backend's URI, or an address, which stands for every
// backend that has it. The latest order that matches a backend decides its state:
//
//	orders.go    the bounded sets of orders, and how two of them merge
//	commands.go  what operators do
//	fallbacks.go what a drain leaves to each service
//	apply.go     from orders to the state of the pools
//	pools.go     keeping the drain of a named pool as its services come and go
//	evict.go     closing clients by a deadline
//	lapse.go     ending the drain of a server that is gone
//	share.go     the exchange with other members
//	expand.go    orders for a host and port, as release 1.9.0 understands them
//	snapshot.go  what a new process inherits
package backenddrain

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/util/panics"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// A Backend is a backend as one service lists it. Several services may list the same [upstream.Backend], as those of a
// named pool do. A drain of it in one of them applies to all.
type Backend struct {
	*upstream.Backend
	Service    string
	Pool       string                      // Pool is the name, as a service, of the named pool that Service uses or is, or "".
	ListedAs   string                      // ListedAs is the backend's URI, without secrets.
	Transport  string                      // Transport is the address that is dialed, if ListedAs has another.
	AddressURI func(netip.AddrPort) string // AddressURI returns the URI of one address, or "" if the backend cannot have it.
	CloseIdle  func()                      // CloseIdle closes the service's idle connections to drained endpoints.

	// Replacements returns the backend's servers other than those that are out, after a probe if that is allowed.
	// absent lists the addresses at which a probe has found no server.
	Replacements func(ctx context.Context, isOut func(*upstream.Endpoint) bool, mayProbe bool) (list []api.Replacement, absent []*upstream.Endpoint)
}

// Options holds the dependencies of [Drains].
type Options struct {
	Log     *slog.Logger
	Tasks   *tasks.Group
	Panics  *panics.Catcher
	Workers func() []*session.Worker
}

// Drains holds the backend drains of a process. Its methods are safe for any goroutine but an event loop.
type Drains struct {
	o    Options
	wake chan struct{}

	mu       sync.Mutex // mu guards the following fields. It is never held while waiting for a loop or the network.
	backends []Backend
	newName  func(service string) string
	local    orders // local has the orders for this member only.
	shared   orders // shared has the orders for the whole cluster.
	usage    map[order]*usage
	active   map[target]*activeDrain
	started  bool
	exchange exchange
}

// New returns a [Drains] in which nothing is drained.
func New(o Options) *Drains {
	return &Drains{o: o, wake: make(chan struct{}, 1), local: orders{}, shared: orders{}, active: make(map[target]*activeDrain)}
}

// Configure applies the drains to the backends of a new configuration. newName returns the present name of a service of
// the previous configuration, or "" if it is gone.
func (d *Drains) Configure(backends []Backend, newName func(service string) string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	previous := d.backends
	d.backends, d.newName = backends, newName
	local, shared := d.copiesForLeavers(d.local, previous), d.copiesForLeavers(d.shared, previous)
	d.followRenames()
	for _, o := range local {
		d.local.merge(o)
	}
	for _, o := range shared {
		d.shared.merge(o)
	}
	d.reconcile()
}

// followRenames updates the service names in the drain commands after a reload has renamed services. A cluster-wide
// command is also kept under the old name, for members that have not reloaded yet.
func (d *Drains) followRenames() {
	d.local = d.local.renamed(d.newName)
	for _, o := range d.shared.renamed(d.newName) {
		d.shared.merge(o)
	}
}

// Start begins evicting the clients of drained backends, and watching for DNS changes and other members' drains. After
// a binary upgrade, call it only once the clients have been restored.
func (d *Drains) Start() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.started = true
	d.reconcile()
	d.o.Tasks.Go(d.watch)
}

// HandleEvent handles a cluster event. When a member joins or returns after a partition, its drains are applied
// immediately.
func (d *Drains) HandleEvent(e cluster.Event) {
	if e.Kind == cluster.Changed {
		tasks.Signal(d.wake)
	}
}

const watchInterval = time.Second

func (d *Drains) watch() {
	for {
		select {
		case <-d.o.Tasks.Ctx.Done():
			return
		case <-d.wake:
		case <-tasks.AfterAligned(watchInterval):
		}
		_ = d.o.Panics.Run("backend drains", func() error {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.reconcile()
			return nil
		})
	}
}

// reconcile brings the set of drain commands up to date, applies it to the pools, and publishes it to the other
// members. d.mu must be held.
func (d *Drains) reconcile() {
	d.receive()
	if len(d.local)+len(d.shared)+len(d.active) == 0 {
		return
	}
	d.copyToPools()
	d.lapse()
	d.prune()
	d.apply()
	d.publish()
}
