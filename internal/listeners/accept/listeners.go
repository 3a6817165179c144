// Package accept is where clients come in: it listens, finds out who a client is and which service he wants, and
// opens his connection on an event loop.
package accept

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/h2server"
	"github.com/kzfast/kzfast/internal/listeners/hostwatch"
	"github.com/kzfast/kzfast/internal/login"
	"github.com/kzfast/kzfast/internal/reload/registry"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/trust"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// options of the listeners of a gateway.
type Options struct {
	Config    *conf.Config
	Log       *slog.Logger
	Tasks     *tasks.Group
	Stores    *trust.Stores
	Scope     *registry.Scope
	Vouchers  login.Vouchers
	Bridge    *front.Route // of the vendor's bridge pages; nil without
	ACME      *acme.Manager
	Obtained  *acme.Options
	Secret    []byte // of this process, for session tickets where the cluster has no key
	Continued bool   // clients of the process before wait
	Offline   bool   // they are only planned, and need neither their addresses nor their certificates
	Refused   func(*front.Refusal)
	RouteFor  func(*conf.Service, *conf.Accept) (*front.Route, error)
}

// Listeners are all sockets at which clients arrive.
type Listeners struct {
	Options
	Engine  *engine.Engine
	Workers []*front.Worker // by loop index
	*lineage

	sockets          []*socket
	unopened         []*socket // that Listen has gone on without
	socketAt         map[socketKey]*socket
	resolved         map[conf.Bind][]netip.AddrPort // of the binds that depend on the host
	filtersAddresses bool                           // any service does
	serviceURLs      urlCache
	anyPortOf        map[*front.Route]*port // one of the ports at which each route is bound
	both             map[uint16]bool        // ports at which one socket for [::] hears IPv4 too
	mayHaveOwners    bool                   // some port may; see owners.go
	verifiesClients  bool                   // a socket asks for client certificates
	binding          sync.Mutex             // guards what sockets listen with, and closed; loops never take it
	closed           bool                   // nothing listens any more
	drained          atomic.Bool            // see ClientPorts
	holding          atomic.Bool            // see Upgrade.AvoidHTTP2
	pacing           pacingLog
}

// Run gives the listeners the loops on which connections live.
func (ls *Listeners) Run(e *engine.Engine, workers []*front.Worker) {
	ls.Engine, ls.Workers, ls.lineage = e, workers, new(lineage)
	ls.current.Store(ls)
	for _, w := range workers {
		ls.streams = append(ls.streams, h2server.NewWorker(w.Loop))
	}
	ls.planHTTP2()
}

func (ls *Listeners) planHTTP2() {
	for _, k := range ls.sockets {
		for _, p := range k.ports {
			p.http2, p.StreamOf = ls.overHTTP2(p), bareStream
			if !p.tls && (p.h2c || p.grpc) {
				p.OpenHTTP2 = func(t session.Transport) session.Handler {
					return ls.streams[t.(accepted).Loop().Index()].Open(t, p.http2)
				}
			}
		}
	}
}

// dependsOnHost reports whether b names an interface or a host name, whose addresses may change.
func dependsOnHost(b conf.Bind) bool {
	_, err := netip.ParseAddr(b.Host)
	return b.Iface != "" || err != nil && b.Host != "" && b.Host != "localhost"
}

// Network is the view of the listeners that the watcher of the host's network has.
type Network struct{ *Listeners }

// Watched describes the binds that depend on the host.
func (ls Network) Watched() (list []hostwatch.Listener) {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	if ls.closed {
		return nil
	}
	for b, planned := range ls.resolved {
		l := hostwatch.Listener{Name: b.String(), Grows: b.IsOwnName()}
		for _, a := range planned {
			k := ls.socketAt[socketKey{a, false}]
			if skipped := k != nil && k.listener == nil && !k.shut; !skipped || !l.Grows || a.Addr().IsUnspecified() {
				l.Addrs = append(l.Addrs, a.Addr())
			}
		}
		l.Resolve = func(r conf.Resolver) (addrs []netip.Addr) {
			now, _ := b.Resolve(r) // without addresses there is nothing to follow
			for _, a := range now {
				addrs = append(addrs, a.Addr())
			}
			return addrs
		}
		list = append(list, l)
	}
	return list
}
