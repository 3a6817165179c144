package tunnels

import (
	"slices"

	"github.com/kzfast/kzfast/conf"
	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/tasks"
)

// An outer is a rendezvous URI at which this gateway accepts reverse tunnels from gateways behind a firewall.
type outer struct {
	*reverse.Outer // nil before Run
	conf           *conf.Meeting
	names          []*reverse.OuterName
}

func (t *Tunnels) addOuter(m *conf.Meeting) {
	o := &outer{conf: m}
	for _, r := range m.Names {
		n := &reverse.OuterName{From: r.From, Certificate: r.Certificate, Timeout: r.Timeout}
		initName(&n.Name, r)
		o.names, t.names[n.Addr] = append(o.names, n), n
	}
	t.outers = append(t.outers, o)
}

// namesOf returns the reverse tunnel names among the backends of s. all reports whether s has no other backend.
func (t *Tunnels) namesOf(s *conf.Service) (names []*reverse.OuterName, all bool) {
	for _, u := range s.Connects {
		if n, ok := t.names[engine.PipeAddr(s.Carrier(u).URI.Host)]; ok {
			names = append(names, n)
		}
	}
	return names, len(names) > 0 && len(names) == len(s.Connects)
}

// findAlternatives sets the Alternatives of each reverse tunnel name: the other names that every service using it also
// has as backends.
func (t *Tunnels) findAlternatives() {
	for _, o := range t.outers {
		for i, n := range o.names {
			services := o.conf.Names[i].Services
			n.Alternatives, _ = t.namesOf(services[0])
			for _, s := range services {
				its, _ := t.namesOf(s)
				n.Alternatives = slices.DeleteFunc(n.Alternatives, func(other *reverse.OuterName) bool { return other == n || !slices.Contains(its, other) })
			}
		}
	}
}

func (o *outer) run(t *Tunnels, e *engine.Engine, self reverse.Gateway) {
	changed := t.changed // capture only the channel, because the tunnels outlive t after a reload
	o.Outer = reverse.NewOuter(e, reverse.OuterOptions{
		Self: self, URI: o.conf.Place.String(), Names: o.names, Inactivity: o.conf.Inactivity, Log: t.Log, Canonical: conf.ReverseName,
		OnChange: func() { tasks.Signal(changed) },
	})
}

// AcceptorOf returns the handler for the connections of a rendezvous service, or nil for any other service.
func (t *Tunnels) AcceptorOf(s *conf.Service) front.TunnelAcceptor {
	for _, o := range t.outers {
		if o.conf.Service == s {
			return o
		}
	}
	return nil
}

// Subprotocol implements [front.TunnelAcceptor].
func (o *outer) Subprotocol() string { return reverse.Subprotocol }

// AcceptTunnel implements [front.TunnelAcceptor].
func (o *outer) AcceptTunnel(t session.Transport) session.Handler {
	socket, ok := accept.SocketOf(t).(reverse.Socket)
	if !ok {
		return nil
	}
	p := reverse.Peer{Addr: t.RemoteAddr()}
	if chain := accept.CertificateOn(t); len(chain) > 0 {
		p.Certified, p.Names = true, slices.DeleteFunc(append([]string{chain[0].Subject.CommonName}, chain[0].DNSNames...), func(name string) bool { return name == "" })
	}
	return o.Accept(socket, !o.conf.Place.Raw(), p)
}

// Reaches reports whether a service should be advertised. It is false only if all of its backends are reverse tunnel
// names that have no tunnel.
func (t *Tunnels) Reaches(s *conf.Service) bool {
	if len(t.outers) == 0 || !t.settled.Load() {
		return true
	}
	names, all := t.namesOf(s)
	return !all || slices.ContainsFunc(names, (*reverse.OuterName).ShouldAdvertise)
}
