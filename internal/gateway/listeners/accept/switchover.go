package accept

import (
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/gateway/operators/report"
	"github.com/kzfast/kzfast/internal/session"
)

// A sharedState holds the state that the listeners of all generations of a process share.
type sharedState struct {
	current atomic.Pointer[Listeners]
	streams []*h2server.Worker // by loop index

	deferring atomic.Bool // no TLS handshake begins; see Upgrade.HoldClients
}

// A Switchover transfers the sockets of one generation to the next within the process. Call its methods in the order of
// their declaration.
type Switchover struct {
	From, To *Listeners

	reused map[*socket]*socket // maps a new socket to the old one whose listener it reuses
	bound  []*socket           // the new sockets that Bind has opened
}

// Obstacle describes the change that requires a new process, or returns "" if there is none. That is a changed UDP
// socket, because two UDP sockets cannot share a port.
func (s *Switchover) Obstacle() string {
	for _, k := range s.To.sockets {
		overlaps := func(old *socket) bool {
			return old.udp && old.addr.Port() == k.addr.Port() &&
				(old.addr == k.addr || old.addr.Addr().IsUnspecified() || k.addr.Addr().IsUnspecified())
		}
		if old := s.From.socketAt[socketKey{k.addr, k.udp}]; k.udp && (old == nil || !k.canReuse(old)) && slices.ContainsFunc(s.From.sockets, overlaps) {
			return fmt.Sprintf("the address or interface of UDP port %d has changed", k.addr.Port())
		}
	}
	return ""
}

// canReuse reports whether k can reuse the open sockets of old.
func (k *socket) canReuse(old *socket) bool {
	switch {
	case k.udp != old.udp || k.addr != old.addr:
		return false
	case k.udp:
		return conf.Changed(conf.NewProcessForUDP, &old.owner.AcceptOptions, &k.owner.AcceptOptions) == ""
	}
	return engine.PipeName(k.addr) != "" || k.ipv6Only == old.ipv6Only && k.meets == old.meets
}

// Bind binds the new addresses, but does not accept on them yet. If it fails, nothing has changed. Otherwise no old
// socket opens or closes until Finish.
func (s *Switchover) Bind() error {
	from, to := s.From, s.To
	from.binding.Lock()
	to.sharedState, to.Workers = from.sharedState, from.Workers
	to.planHTTP2()
	s.reused = make(map[*socket]*socket)
	var replaced []*engine.Listener
	for _, old := range from.sockets {
		switch k := to.socketAt[socketKey{old.addr, old.udp}]; {
		case k != nil && k.canReuse(old) && (old.listener != nil || old.datagrams != nil && old.datagrams.Stay()):
			s.reused[k] = old
		case old.listener != nil:
			replaced = append(replaced, old.listener)
		}
	}
	for _, k := range to.sockets {
		if k.shut = k.isWithdrawn(to); k.shut || s.reused[k] != nil {
			continue
		}
		switch err := k.bind(to, replaced); {
		case err == nil:
			s.bound = append(s.bound, k)
		case k.optional(err):
			k.logSkipped(to.Log, err, true)
		default:
			s.abandon()
			return k.openFault(err, true)
		}
	}
	return nil
}

func (k *socket) bind(ls *Listeners, replaces []*engine.Listener) (err error) {
	switch {
	case k.udp:
		k.datagrams, err = datagrams.Listen(ls.datagramOptions(k))
	case engine.PipeName(k.addr) != "": // a pipe can listen at once, since only the new services know it
		k.listener, err = ls.Engine.Listen(k.addr, ls.listenOptions(k))
	default:
		k.listener, err = ls.Engine.Bind(k.addr, ls.listenOptions(k), replaces)
	}
	return err
}

// abandon undoes Bind.
func (s *Switchover) abandon() {
	defer s.From.binding.Unlock()
	for _, k := range s.bound {
		switch {
		case k.udp:
			k.datagrams.Discard()
		case engine.PipeName(k.addr) != "":
			_ = k.listener.Close() // closing a pipe cannot fail
		default:
			k.listener.Discard()
		}
	}
	for _, old := range s.reused {
		if old.shut && old.datagrams != nil {
			old.datagrams.Leave()
		}
	}
}

// Switch makes the new generation serve all new connections, and the next request on each existing one. The loops
// must be paused meanwhile.
func (s *Switchover) Switch() {
	for k, old := range s.reused {
		k.listener, k.datagrams, old.listener, old.datagrams = old.listener, old.datagrams, nil, nil
		if k.udp {
			k.datagrams.Reconfigure(s.To.datagramOptions(k))
		} else {
			k.listener.Reconfigure(s.To.listenOptions(k))
		}
	}
	s.To.current.Store(s.To)
	for _, old := range s.From.sockets {
		for _, p := range old.ports {
			p.Successor = s.To.successorOf(old, p)
			p.Retired.Store(true)
		}
	}
}

// successorOf returns the [front.Port.Successor] function of p, which finds the port that serves an existing connection
// after a reload. The function returns nil if the new port would have required a different TLS handshake.
func (l *sharedState) successorOf(old *socket, p *port) func(session.Transport) *front.Port {
	addr, tls, secure, certified := old.addr, p.tls, p.Secure, old.requiresCertificate()
	return func(t session.Transport) *front.Port {
		ls, local := l.current.Load(), addr
		k, _ := ls.socketFor(addr, false)
		if addr.Addr().IsUnspecified() && engine.PipeName(addr) == "" && (k == nil || len(k.ports) > 1 || k.ports[netip.Addr{}] == nil) {
			local = t.LocalAddr()
			k, _ = ls.socketFor(local, false)
		}
		if k == nil || k.requiresCertificate() && !certified {
			return nil
		}
		if next := k.portOf(local); next != nil && next.tls == tls && next.Secure == secure {
			return &next.Port
		}
		return nil
	}
}

func (k *socket) requiresCertificate() bool {
	return k.shaker != nil && k.owner.AcceptOptions.TLS.RequiresCertificate()
}

// Finish starts accepting at the new addresses, and closes the old sockets that were not reused.
func (s *Switchover) Finish() {
	from, to := s.From, s.To
	for _, k := range s.bound {
		if k.udp {
			k.datagrams.Start()
		} else if engine.PipeName(k.addr) == "" {
			if err := k.listener.Start(); err != nil {
				to.Log.Error("listener not bound", "uri", k.accept.URI.String(), "addr", report.Address(k.addr), "err", err)
			}
		}
	}
	for k := range s.reused {
		if k.shut {
			k.withdraw()
		}
	}
	from.binding.Unlock()
	from.Close()
	from.CloseDatagrams()
}
