package accept

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/missing"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// Listen opens the planned pipes if pipes is set, and otherwise all other sockets. After a binary upgrade it does not
// fail, because inherited clients are waiting; it leaves the sockets that it cannot open to [RetryUnopened].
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

// RetryUnopened registers the sockets that Listen could not open with resources, which keeps retrying them. The engine
// must already have released the old process's sockets.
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

// Reserve binds the addresses that the old process did not have, while a failure can still be rolled back.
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

// options returns the socket options of k.
func (k *socket) options() engine.ListenOptions {
	return engine.ListenOptions{ReusePort: k.reusePort, IPv6Only: k.ipv6Only, Wide: k.meets}
}

// optional reports whether the gateway can run without k, which has failed to open with err. An IPv6 address is
// optional because this host may lack it, unless the accept URI names it and another program holds it. If only a port
// is configured, IPv4 is enough. With kz:bind.optional, every socket is optional.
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

// refusal is the response that an HTTP client gets, before its request is read, when the connection limit is reached.
const refusal = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nContent-Length: 0\r\nRetry-After: 1\r\n\r\n"

// openOn returns the function that creates the handler for each connection of k.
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

// openStream serves a connection of a non-HTTP accept, if the client is admitted.
func (ls *Listeners) openStream(k *socket, c accepted) engine.Handler {
	w, client := ls.Workers[c.Loop().Index()], c
	if trusted := proxies(k.owner.AcceptOptions.TrustedProxies); k.raw.Authenticator != nil && trusted.trust(c.RemoteAddr().Addr()) {
		client = forwarded{accepted: c, client: c.RemoteAddr()} // hide the proxy's certificate, so that it cannot authenticate the client
	}
	req, claim, why := w.AdmitStream(client, k.raw)
	switch {
	case req == nil:
		k.counts.refused(why)
		return rejectStream(c, why)
	case k.raw.Rendezvous != nil:
		return k.raw.Rendezvous.AcceptTunnel(c)
	}
	if req.Client = c; k.accept.URI.Scheme == "udp" { // datagrams that arrive through a reverse tunnel
		return w.AcceptDatagramStream(req, &k.raw.Route, claim)
	}
	return w.AcceptStream(req, &k.raw.Route, session.Raw, claim)
}

// rejectStream resets a TCP client that is not admitted, and returns the handler for its connection. A FIN would look
// like the end of an empty download, or like the confirmation of an upload.
func rejectStream(c accepted, why front.Reason) engine.Handler {
	c.CloseWithReset()
	c.CloseFast()
	if why == front.NoRoom || why == front.AtClientLimit {
		return session.Ignore{}
	}
	return rejectedStream{}
}

// A rejectedStream delays the reset of its client, so that TCP checks pass.
type rejectedStream struct{ session.Ignore }

// LingerTime implements [engine.Lingerer].
func (rejectedStream) LingerTime() (time.Duration, bool) { return session.ConnectLinger, true }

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

// Close closes the TCP listeners. Open connections are not affected.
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

// Stop waits for the HTTP/2 connections to end.
func (ls *Listeners) Stop(ctx context.Context) {
	if ls.sharedState == nil { // Run was never called
		return
	}
	for ctx.Err() == nil && ls.leaveHTTP2() > 0 {
		tasks.Pause(ctx, 5*time.Millisecond)
	}
}

// CloseDatagrams closes the UDP sockets and their sessions.
func (ls *Listeners) CloseDatagrams() {
	for _, k := range ls.sockets {
		if k.datagrams != nil {
			k.datagrams.Close()
		}
	}
}
