// Package accept owns a gateway's listeners. It accepts connections, determines each client's address and the route of
// its requests, and opens the connection on an event loop.
package accept

import (
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/certs/acme"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/gateway/listeners/hostwatch"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/registry"
	"github.com/kzfast/kzfast/internal/gateway/trust"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Options configure the [Listeners] of a gateway.
type Options struct {
	Config    *conf.Config
	Log       *slog.Logger
	Tasks     *tasks.Group
	Stores    *trust.Stores
	Scope     *registry.Scope
	Vouchers  login.Vouchers
	Bridge    *front.Route // the route of KAAZING's bridge pages, or nil
	ACME      *acme.Manager
	Obtained  *acme.Options
	Secret    []byte // key material for TLS session tickets, used if the cluster has no key
	Continued bool   // the process has taken over clients in a binary upgrade
	Offline   bool   // the listeners are only planned, so addresses and certificates need not be available
	Refused   func(*front.Refusal)
	RouteFor  func(*conf.Service, *conf.Accept) (*front.Route, error)
}

// Listeners holds all sockets on which a gateway accepts clients.
type Listeners struct {
	Options
	Engine  *engine.Engine
	Workers []*front.Worker // by loop index
	*sharedState

	sockets          []*socket
	unopened         []*socket // the sockets that Listen has failed to open
	socketAt         map[socketKey]*socket
	resolved         map[conf.Bind][]netip.AddrPort // the addresses of the binds that name a host or an interface
	filtersAddresses bool                           // some service allows or denies client networks
	serviceURLs      urlCache
	anyPortOf        map[*front.Route]*port    // one of the ports at which each route is bound
	dualStack        map[uint16]bool           // the ports on which one socket for [::] also accepts IPv4
	mayHaveOwners    bool                      // a request may be subject to the rules of several routes; see owners.go
	clientCAs        map[string]*certs.Store   // by file; "" is the truststore
	caFileOf         map[*session.Route]string // of the routes that ask for client certificates
	binding          sync.Mutex                // guards the listeners of the sockets, and closed; loops never take it
	closed           bool                      // Close has been called
	drained          atomic.Uint32             // a PortSet; see ClientPorts
	holding          atomic.Bool               // see Upgrade.AvoidHTTP2
	pacing           pacingLog
}

// Run attaches the listeners to the engine and to the workers that serve their connections.
func (ls *Listeners) Run(e *engine.Engine, workers []*front.Worker) {
	ls.Engine, ls.Workers, ls.sharedState = e, workers, new(sharedState)
	ls.current.Store(ls)
	for _, w := range workers {
		ls.streams = append(ls.streams, h2server.NewWorker(w.Loop))
	}
	ls.planHTTP2()
}

func (ls *Listeners) planHTTP2() {
	for _, k := range ls.sockets {
		for _, p := range k.ports {
			p.http2, p.StreamOf = ls.http2Options(p), bareStream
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

// Network describes the listeners to package hostwatch, which detects changes of the host's network.
type Network struct{ *Listeners }

// Watched returns the binds that name a host or an interface, whose addresses may change.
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
			now, _ := b.Resolve(r) // a failed lookup yields no new address
			for _, a := range now {
				addrs = append(addrs, a.Addr())
			}
			return addrs
		}
		list = append(list, l)
	}
	return list
}
