package conf

import (
	"net/netip"
	"slices"
)

// CanRelay reports whether another member could connect to a backend of s for this one: that takes exactly one TCP
// connection.
func (s *Service) CanRelay(connect URI) bool {
	return s.Carrier(connect).URI.Scheme == "tcp" && !connect.Emulated
}

// RelaysBackends reports whether the service has kz:connect.relay. The WebSockets of an http.proxy follow that service.
func (s *Service) RelaysBackends() bool { return s.Site == nil && s.Upstream().Relay }

// RelaysTo reports whether a connection may be relayed to one address of a backend. A TCP server on loopback, such as
// Redis, is each host's own and holds its own data, so that takes a written kz:connect.relay.
func (s *Service) RelaysTo(connect URI, addr netip.Addr) bool {
	isLocal := addr.IsLoopback() || addr.IsUnspecified()
	return !isLocal || !connect.Raw() || s.Upstream().isRelayWritten
}

var relayableInCluster = condition{"in a cluster, unless all backends use UDP, a tunnel, a pipe or a Unix socket", func(_ *node, s *Service) bool {
	return s.inCluster && slices.ContainsFunc(s.Connects, s.CanRelay)
}}

// checkRelay warns of a written kz:connect.relay that has no effect.
func (l *loader) checkRelay(n *node, s *Service, p settings, u *Upstream) {
	u.isRelayWritten = p.has("kz:connect.relay")
	switch at := p.pos("kz:connect.relay"); {
	case !u.Relay || !u.isRelayWritten:
	case l.cfg.Cluster == nil || len(l.cfg.Cluster.Keys) == 0:
		l.warnf(at, "KZ-16", "%s: <kz:connect.relay> has no effect without a cluster key; add a <cluster> with a <kz:key-file>", l.service(n))
	case !slices.ContainsFunc(s.Connects, s.CanRelay):
		l.warnf(at, "KZ-16", "%s: <kz:connect.relay> has no effect on backends that use UDP, emulation, a tunnel, a pipe or a Unix socket; remove it", l.service(n))
	}
}
