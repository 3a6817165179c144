package conf

import "slices"

// CanRelay reports whether another member could connect to a backend of s for this one: that takes exactly one TCP
// connection.
func (s *Service) CanRelay(connect URI) bool {
	return s.Carrier(connect).URI.Scheme == "tcp" && !connect.Emulated
}

// RelaysBackends reports whether the service has kz:connect.relay. The WebSockets of an http.proxy follow that service.
func (s *Service) RelaysBackends() bool { return s.Site == nil && s.Upstream().Relay }

var relayableInCluster = condition{"in a cluster, unless all backends use UDP, a tunnel, a pipe or a Unix socket", func(_ *node, s *Service) bool {
	return s.inCluster && slices.ContainsFunc(s.Connects, s.CanRelay)
}}

// checkRelay warns of a written kz:connect.relay that has no effect.
func (l *loader) checkRelay(n *node, s *Service, p settings, u *Upstream) {
	switch at := p.pos("kz:connect.relay"); {
	case !u.Relay || !p.has("kz:connect.relay"):
	case l.cfg.Cluster == nil || len(l.cfg.Cluster.Keys) == 0:
		l.warnf(at, "KZ-16", "%s: <kz:connect.relay> has no effect without a cluster key; add a <cluster> with a <kz:key-file>", l.service(n))
	case !slices.ContainsFunc(s.Connects, s.CanRelay):
		l.warnf(at, "KZ-16", "%s: <kz:connect.relay> has no effect on backends that use UDP, emulation, a tunnel, a pipe or a Unix socket; remove it", l.service(n))
	}
}
