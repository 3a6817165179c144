package accept

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Listen opens the planned pipes, or all other sockets. While clients of the old process wait, it does not fail, and leaves
// what it cannot open to [RetryUnopened].
func (ls *Listeners) Listen(pipes bool) error {
	for _, k := range ls.sockets {
		if pipes != (engine.PipeName(k.addr) != "") {
			continue
		}
		if k.isWithdrawn(ls) {
			k.shut = true
			continue
		}
		err := ls.open(k)
		if err != nil && k.optional(err) {
			k.logSkipped(ls.Log, err, ls.Continued)
			continue
		}
		if err != nil && !ls.Continued {
			return k.openFault(err, false)
		}
		if err != nil {
			ls.unopened = append(ls.unopened, k)
		}
	}
	return nil
}

// RetryUnopened has resources open the sockets that Listen could not. The engine must have disowned the old process's.
func RetryUnopened(ls *Listeners, resources *missing.Resources) {
	for _, k := range ls.unopened {
		resources.Open(ls.Tasks.Ctx, missing.Resource{
			Name: k.kind() + " listener " + report.Address(k.addr), Critical: true,
			Remedy: "free the port, or restore the address or the interface",
			Open: func() error {
				ls.binding.Lock()
				defer ls.binding.Unlock()
				if err := ls.reopen(k); err != nil {
					return k.openFault(err, true)
				}
				return nil
			},
		})
	}
}

// Reserve opens the addresses that the old process did not have, while it can still go on.
func (ls *Listeners) Reserve() error {
	for _, k := range ls.sockets {
		if k.udp || k.isDrained(ls) {
			continue
		}
		if err := ls.Engine.Reserve(k.addr, k.options()); err != nil && !k.optional(err) {
			return k.openFault(err, ls.Continued)
		}
	}
	return nil
}

// options are those that the kernel is told of k.
func (k *socket) options() engine.ListenOptions {
	return engine.ListenOptions{ReusePort: k.reusePort, IPv6Only: k.ipv6Only, Wide: k.meets}
}

// optional reports whether the gateway does without k, which err has kept from opening: without an
// IPv6 address that this host may lack, but not without one that clients are to use and another
// program has taken. Of a port alone, IPv4 is enough. With kz:bind.optional, nothing is needed.
func (k *socket) optional(err error) bool {
	taken := errors.Is(err, syscall.EADDRINUSE) && k.accept.URI.Host == k.addr.Addr().String()
	tentative := k.accept.Bind.IsOwnName() && k.addr.Addr().Is6() && errors.Is(err, syscall.EADDRNOTAVAIL)
	return !k.required || tentative || k.ipv6Only || k.addr.Addr().Is6() && k.accept.Bind.Option == "" && !taken
}

func (ls *Listeners) open(k *socket) (err error) {
	if k.udp {
		k.datagrams, err = ls.listenDatagrams(k)
	} else {
		k.listener, err = ls.Engine.Listen(k.addr, ls.listenOptions(k))
	}
	return err
}

func (ls *Listeners) listenOptions(k *socket) engine.ListenOptions {
	o := k.options()
	o.Open, o.Kind = ls.behindProxies(k), k.kind()
	if k.raw == nil && k.shaker == nil {
		o.Refusal, o.RefusalOf = []byte(refusal), front.EventSourceRefusal
	}
	return o
}

// refusal is the answer to HTTP clients for which there is not even a
// connection to ask for something.
const refusal = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\nRetry-After: 1\r\n\r\n"

// openOn makes sessions of a socket's connections.
func (ls *Listeners) openOn(k *socket) func(accepted) engine.Handler {
	if k.raw != nil {
		return func(c accepted) engine.Handler { return ls.openStream(k, c) }
	}
	if len(k.ports) == 1 {
		for _, p := range k.ports {
			return ls.opener(p)
		}
	}
	return func(c accepted) engine.Handler {
		p := k.portOf(c.LocalAddr())
		if p == nil {
			return nil
		}
		return ls.Workers[c.Loop().Index()].Open(c, &p.Port)
	}
}

// openStream serves a connection of an accept that has no HTTP, if the admission lets it in.
func (ls *Listeners) openStream(k *socket, c accepted) engine.Handler {
	w, client := ls.Workers[c.Loop().Index()], c
	if trusted := proxies(k.owner.AcceptOptions.TrustedProxies); k.raw.Guard != nil && trusted.trust(c.RemoteAddr().Addr()) {
		client = forwarded{accepted: c, client: c.RemoteAddr()} // the certificate of a proxy is no login
	}
	req, claim, why := w.AdmitStream(client, k.raw)
	switch {
	case req == nil:
		k.counts.refused(why)
		c.CloseFast()
		return session.Ignore{}
	case k.raw.Meeting != nil:
		return k.raw.Meeting.Meet(c)
	}
	if req.Client = c; k.accept.URI.Scheme == "udp" { // through a tunnel
		return w.AcceptDatagramStream(req, &k.raw.Route, claim)
	}
	return w.AcceptStream(req, &k.raw.Route, session.Raw, claim)
}

func (ls *Listeners) opener(p *port) func(accepted) engine.Handler {
	return func(c accepted) engine.Handler {
		return ls.Workers[c.Loop().Index()].Open(c, &p.Port)
	}
}

// Addrs lists the listening addresses.
func (ls *Listeners) Addrs() []string {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	var list []string
	for _, k := range ls.sockets {
		if k.listener != nil {
			list = append(list, report.Address(k.listener.Addr()))
		}
		if k.datagrams != nil {
			list = append(list, k.datagrams.Addr().String())
		}
	}
	return list
}

// Close ends the listeners: no new connection is taken.
func (ls *Listeners) Close() {
	ls.binding.Lock()
	defer ls.binding.Unlock()
	ls.closed = true
	for _, k := range ls.sockets {
		if k.listener != nil {
			k.listener.Close()
		}
	}
}

// Stop waits for the HTTP/2 connections to end, and for the readers of datagrams.
func (ls *Listeners) Stop(ctx context.Context) {
	if ls.lineage == nil { // it has never run
		return
	}
	defer ls.readers.Wait()
	for ctx.Err() == nil && ls.leaveHTTP2() > 0 {
		tasks.Pause(ctx, 5*time.Millisecond)
	}
}

// CloseDatagrams ends the conversations by UDP.
func (ls *Listeners) CloseDatagrams() {
	for _, k := range ls.sockets {
		if k.datagrams != nil {
			k.datagrams.Close()
		}
	}
}
