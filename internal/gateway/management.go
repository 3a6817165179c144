package gateway

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/kzfast/kzfast/internal/certs"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/listeners/accept"
	"github.com/kzfast/kzfast/internal/operators/adminsocket"
	"github.com/kzfast/kzfast/internal/reload/inherit"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// management lets operators in: the commands of kzfast by a unix socket, others at addresses of their own and at
// directory services. Its addresses stay as long as the process.
type management struct {
	cfg      *conf.Config // of the first generation
	log      *slog.Logger
	tasks    *tasks.Group
	keys     func() *certs.Store // of the running generation
	upgraded bool                // the process has been executed by a reload
	missing  *missing.Resources

	snapshot  *admin.Kept // of the previous process, until server is made of it
	hadSocket bool        // the previous process had an admin socket
	server    *admin.Server
	visits    visits            // at centers; they end with Stop, before the gateway's tasks
	listeners inherit.Listeners // for operators and probes
	changes   sync.RWMutex      // read-locked for each change by an operator, locked by a reload
}

func newManagement(g *Gateway) *management {
	all := g.shared
	m := &management{cfg: g.cfg, log: g.log, tasks: g.lifetime, upgraded: g.before != nil, missing: g.given.Missing}
	m.keys = func() *certs.Store { return all.current.Load().stores.Keys }
	m.visits.begin(g.lifetime.Ctx)
	return m
}

// inherit takes over the listeners of the previous process.
func (m *management) inherit(list []inherit.Kept) {
	m.listeners.Resume(list)
	m.hadSocket = slices.ContainsFunc(list, func(k inherit.Kept) bool { return k.Network == "unix" })
}

// serve has the API answer. calls are those of other members; nil in no cluster.
func (m *management) serve(o admin.Options, calls net.Listener) error {
	operators := &m.cfg.Gateway.Operators
	m.server = admin.New(o)
	m.tasks.Go(func() { m.server.Run(m.tasks.Ctx) })
	if calls != nil {
		m.tasks.Go(func() { _ = m.server.ServeMembers(calls) })
	}
	if err := m.serveOperators(operators); err != nil {
		return err
	}
	return m.serveProbes(operators)
}

// startSocket opens the admin socket. It does not keep the services of an upgrade waiting for a file server.
func (m *management) startSocket() {
	o := adminsocket.Options{Config: m.cfg, Server: m.server, Log: m.log, Tasks: m.tasks, Missing: m.missing, Inherited: m.hadSocket}
	if m.upgraded {
		missing.Await(missing.Go(func() { adminsocket.Start(o) }))
	} else {
		adminsocket.Start(o)
	}
}

// serveOperators opens the address of the Command Center.
func (m *management) serveOperators(o *conf.Operators) error {
	var secure *tls.Config
	if o.TLS {
		if m.keys() == nil {
			return fmt.Errorf("<kz:admin.listen> %s: there is no certificate", o.Listen.Socket())
		}
		certificate := func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return m.keys().For(o.Listen.Host)(h) }
		secure = &tls.Config{GetCertificate: certificate, CipherSuites: accept.Suites, CurvePreferences: accept.Curves}
	}
	return m.listen(o.Listen, func(l net.Listener) (func(), error) {
		if at := l.Addr().(*net.TCPAddr); secure == nil && !at.IP.IsLoopback() {
			return nil, fmt.Errorf("%s is reachable from other machines, so passwords need TLS; use 127.0.0.1", at)
		}
		m.log.Info("command center", "addr", l.Addr().String(), "tls", secure != nil)
		return m.server.Serve(m.tasks.Ctx, l, secure), nil
	})
}

// serveProbes opens the address of load balancers and orchestrators.
func (m *management) serveProbes(o *conf.Operators) error {
	return m.listen(o.Probe, func(l net.Listener) (func(), error) {
		m.listeners.Exempt(l) // a probe that waits for a reload would fail
		m.log.Info("probes", "addr", l.Addr().String(), "metrics", o.Metrics)
		return m.server.ServeProbes(m.tasks.Ctx, l, o.Metrics), nil
	})
}

// reserve opens the addresses that the old process did not have, while it can still go on.
func (m *management) reserve() error {
	for _, b := range []conf.Bind{m.cfg.Gateway.Operators.Listen, m.cfg.Gateway.Operators.Probe} {
		if err := m.open(b, make(map[netip.AddrPort]bool), func(l net.Listener) (func(), error) { return func() {}, l.Close() }); err != nil {
			return err
		}
	}
	return nil
}

// listen has serve answer at the addresses of a bind, if there is one. After an upgrade it does not fail, but keeps trying.
func (m *management) listen(b conf.Bind, serve func(net.Listener) (wait func(), err error)) error {
	served := make(map[netip.AddrPort]bool)
	open := func() error { return m.open(b, served, serve) }
	if err := open(); err == nil || !m.upgraded {
		return err
	}
	m.missing.Open(m.tasks.Ctx, missing.Resource{
		Name: "<" + b.Option + "> " + b.Socket(), Critical: true, Remedy: "free the port, or restore the address", Open: open,
	})
	return nil
}

// open is one attempt of listen. It skips the addresses in served, and adds those that it opens.
func (m *management) open(b conf.Bind, served map[netip.AddrPort]bool, serve func(net.Listener) (wait func(), err error)) error {
	if b.Port == 0 {
		return nil
	}
	addrs, err := b.Resolve(m.cfg.Resolver())
	if err != nil {
		return fmt.Errorf("<%s>: %w", b.Option, err)
	}
	if b.Host == "" && b.Iface == "" {
		addrs = addrs[:1] // with package net, 0.0.0.0 is for IPv6 too
	}
	for _, addr := range addrs {
		if served[addr] {
			continue
		}
		l, err := m.listeners.Listen("tcp", addr.String(), func() (net.Listener, error) { return net.Listen("tcp", addr.String()) })
		if err != nil {
			return fmt.Errorf("<%s>: %w%s", b.Option, err, accept.Remedy("tcp", addr, err, m.upgraded))
		}
		wait, err := serve(l)
		if err != nil {
			l.Close()
			return fmt.Errorf("<%s>: %w", b.Option, err)
		}
		m.tasks.Go(wait)
		served[addr] = true
	}
	return nil
}

// knownHosts are the names by which browsers may call the operators' address.
func knownHosts(cfg *conf.Config) []string {
	hosts := slices.Clone(cfg.Gateway.Operators.Hosts)
	if host := cfg.Gateway.Operators.Listen.Host; host != "" {
		hosts = append(hosts, host)
	}
	for _, a := range cfg.Accepts {
		hosts = append(hosts, strings.ToLower(a.URI.Host))
	}
	return hosts
}
