package management

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/internal/admin"
	"github.com/kzfast/kzfast/internal/certs"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Options configure a [Server].
type Options struct {
	Config   *conf.Config // Config is the configuration at startup, since a reload cannot change the admin addresses.
	Log      *slog.Logger
	Tasks    *tasks.Group
	Keys     func() *certs.Store // Keys returns the certificates of the current configuration.
	Upgraded bool                // Upgraded is set if the process was started by a binary upgrade.
	Missing  *missing.Resources
}

// A Server serves the admin API and the health check endpoints. It is not replaced by a configuration reload.
type Server struct {
	API      *admin.Server // API is nil until Serve is called.
	Snapshot *admin.Kept   // Snapshot is the API's state in the previous process, which Serve restores.
	Changes  sync.RWMutex  // Changes is read-locked by each command that changes state, and locked by a reload.

	o              Options
	resolver       conf.Resolver
	listeners      inherit.Listeners
	hadSocket      bool // The previous process had an admin socket.
	centerRequests centerRequests
}

// New returns a server that does not listen yet.
func New(o Options) *Server {
	m := &Server{o: o, resolver: o.Config.Resolver()}
	// The server outlives the configuration, whose services can take a lot of memory.
	m.o.Config = &conf.Config{File: o.Config.File, Cluster: o.Config.Cluster, Gateway: o.Config.Gateway}
	m.AllowCenterRequests()
	return m
}

// Reconfigure replaces the admin API's options and data sources after a configuration reload.
func (m *Server) Reconfigure(o admin.Options) { m.API.Reconfigure(m.complete(o)) }

// complete returns o with the listeners and the lock by which a reload or a binary upgrade pauses the admin API.
func (m *Server) complete(o admin.Options) admin.Options {
	o.Listeners, o.Changes = &m.listeners, m.Changes.RLocker()
	return o
}

// Serve starts the admin API, and listens for operators and probes. calls accepts the requests of other members, and is
// nil without a cluster.
func (m *Server) Serve(o admin.Options, calls net.Listener) error {
	operators := &m.o.Config.Gateway.Operators
	o.Before, m.Snapshot = m.Snapshot, nil
	m.API = admin.New(m.complete(o))
	m.o.Tasks.Go(func() { m.API.Run(m.o.Tasks.Ctx) })
	if calls != nil {
		m.o.Tasks.Go(func() { _ = m.API.ServeMembers(calls) })
	}
	if err := m.serveOperators(operators); err != nil {
		return err
	}
	return m.serveProbes(operators)
}

// StartSocket opens the admin socket. After an upgrade it waits only briefly, so that a slow file system cannot delay
// the services.
func (m *Server) StartSocket() {
	o := SocketOptions{Config: m.o.Config, Server: m.API, Log: m.o.Log, Tasks: m.o.Tasks, Missing: m.o.Missing, Inherited: m.hadSocket}
	if m.o.Upgraded {
		missing.Await(missing.Go(func() { StartSocket(o) }))
	} else {
		StartSocket(o)
	}
}

// serveOperators opens the address of the Command Center.
func (m *Server) serveOperators(o *conf.Operators) error {
	var secure *tls.Config
	if o.TLS {
		if m.o.Keys() == nil {
			return fmt.Errorf("<kz:admin.listen> %s: there is no certificate", o.Listen.Socket())
		}
		certificate := func(h *tls.ClientHelloInfo) (*tls.Certificate, error) { return m.o.Keys().For(o.Listen.Host)(h) }
		secure = &tls.Config{GetCertificate: certificate, CipherSuites: accept.Suites, CurvePreferences: accept.DefaultGroups()}
	}
	return m.listen(o.Listen, func(l net.Listener) (func(), error) {
		if at := l.Addr().(*net.TCPAddr); secure == nil && !at.IP.IsLoopback() {
			return nil, fmt.Errorf("%s is reachable from other machines, so passwords need TLS; use 127.0.0.1", at)
		}
		m.o.Log.Info("command center", "addr", l.Addr().String(), "tls", secure != nil)
		return m.API.Serve(m.o.Tasks.Ctx, l, secure), nil
	})
}

// serveProbes opens the address at which load balancers and orchestrators check health and readiness.
func (m *Server) serveProbes(o *conf.Operators) error {
	return m.listen(o.Probe, func(l net.Listener) (func(), error) {
		m.listeners.Exempt(l) // An upgrade does not pause this listener, since a probe that waited would fail.
		m.o.Log.Info("probes", "addr", l.Addr().String(), "metrics", o.Metrics)
		return m.API.ServeProbes(m.o.Tasks.Ctx, l, o.Metrics), nil
	})
}

// listen opens the addresses of b, if any, and calls serve for each. After an upgrade it does not fail, but retries in
// the background.
func (m *Server) listen(b conf.Bind, serve func(net.Listener) (wait func(), err error)) error {
	served := make(map[netip.AddrPort]bool)
	open := func() error { return m.open(b, served, serve) }
	if err := open(); err == nil || !m.o.Upgraded {
		return err
	}
	m.o.Missing.Open(m.o.Tasks.Ctx, missing.Resource{
		Name: "<" + b.Option + "> " + b.Socket(), Critical: true, Remedy: "free the port, or restore the address", Open: open,
	})
	return nil
}

// open listens on each address of b that is not in served, passes the listener to serve, and adds the address to
// served.
func (m *Server) open(b conf.Bind, served map[netip.AddrPort]bool, serve func(net.Listener) (wait func(), err error)) error {
	if b.Port == 0 {
		return nil
	}
	addrs, err := b.Resolve(m.resolver)
	if err != nil {
		return fmt.Errorf("<%s>: %w", b.Option, err)
	}
	if b.Host == "" && b.Iface == "" {
		addrs = addrs[:1] // In package net, 0.0.0.0 also accepts IPv6.
	}
	for _, addr := range addrs {
		if served[addr] {
			continue
		}
		l, err := m.listeners.Listen("tcp", addr.String(), func() (net.Listener, error) { return net.Listen("tcp", addr.String()) })
		if err != nil {
			return fmt.Errorf("<%s>: %w%s", b.Option, err, accept.Remedy("tcp", addr, err, m.o.Upgraded))
		}
		wait, err := serve(l)
		if err != nil {
			l.Close()
			return fmt.Errorf("<%s>: %w", b.Option, err)
		}
		m.o.Tasks.Go(wait)
		served[addr] = true
	}
	return nil
}

// KnownHosts returns the host names under which browsers may reach the admin API.
func KnownHosts(cfg *conf.Config) []string {
	hosts := slices.Clone(cfg.Gateway.Operators.Hosts)
	if host := cfg.Gateway.Operators.Listen.Host; host != "" {
		hosts = append(hosts, host)
	}
	for _, a := range cfg.Accepts {
		hosts = append(hosts, strings.ToLower(a.URI.Host))
	}
	return hosts
}

// Binds returns the configured listen addresses of the admin API and the health check endpoints.
func Binds(cfg *conf.Config) []conf.Bind {
	o := &cfg.Gateway.Operators
	return slices.DeleteFunc([]conf.Bind{o.Listen, o.Probe}, func(b conf.Bind) bool { return b.Port == 0 })
}
