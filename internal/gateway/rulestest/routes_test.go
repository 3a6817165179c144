package rulestest

import (
	"slices"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A route is what lies between a client and the service.
type route int

const (
	direct       route = iota
	balanced           // a balancer on the same member
	relayed            // a balancer on another member
	tunneled           // an outer gateway and a reverse tunnel
	eitherMember       // two members run the service, each at its own address, without a balancer
	throughPeer        // the member reaches its backend only through another member
)

// start runs the gateways of a site, and returns when a client can reach the service.
func (s *site) start() {
	s.t.Helper()
	if s.route == relayed || s.route == tunneled || s.route == eitherMember || s.route == throughPeer {
		s.links = [2]string{freeport.At(s.t, loopback), freeport.At(s.t, loopback)}
	}
	configs := s.configurations()
	s.members = make([]*member, len(configs))
	for i, config := range slices.Backward(configs) { // an inner gateway that comes first would back off
		s.members[i] = startMember(s.t, config)
	}
	switch s.route {
	case relayed:
		await(s.t, "the balancer has a target", func() bool { return s.members[1].metric("gateway_balancer_targets", `"active"`) > 0 })
	case eitherMember:
		for _, m := range s.members {
			await(s.t, "the members know each other", func() bool { return m.metric("gateway_cluster_members{") == 2 })
		}
	case throughPeer:
		s.awaitRelay()
	case tunneled:
		await(s.t, "the tunnel is up", func() bool { return s.members[1].metric("gateway_tunnels{", `"up"`) > 0 })
	}
}

// reload puts the site's policy into effect, and returns the number of connections that are reported as closed.
func (s *site) reload() (closed int) {
	s.t.Helper()
	for i, config := range s.configurations() {
		closed += s.members[i].reload(config)
	}
	if s.route == throughPeer {
		s.awaitRelay()
	}
	return closed
}

// configurations returns one for each member, beginning with the one that runs the service.
func (s *site) configurations() []string {
	security := s.securityXML()
	switch s.route {
	case throughPeer:
		return s.relayConfigurations(security)
	case balanced:
		return []string{s.balancerXML() + s.serviceXML(s.certificateOption()) + security}
	case relayed:
		return []string{s.serviceXML(s.certificateOption()) + security + s.clusterXML(0), s.balancerXML() + security + s.clusterXML(1)}
	case eitherMember:
		var configs []string
		for i, address := range []string{s.behind, s.address} {
			own := *s
			own.address, own.behind = address, address
			configs = append(configs, own.serviceXML(s.listenerOptions())+own.pagesXML()+own.otherXML()+security+s.clusterXML(i))
		}
		return configs
	case tunneled:
		reverse := element("kz:reverse", "ws://"+s.links[0]+"/tunnel")
		outer := element("service", element("name", "outer"), element("accept", s.uri(s.address)), element("connect", s.uri(s.behind)), element("type", "proxy"),
			element("accept-options", s.listenerOptions()), element("connect-options", reverse, element("kz:reverse.from", "*"), element("kz:connect.request", "client")),
			element("cross-site-constraint", element("allow-origin", "*")))
		return []string{s.serviceXML(reverse) + security, outer}
	}
	return []string{s.serviceXML(s.listenerOptions()) + s.innerXML() + s.pagesXML() + security}
}

// balancerXML has the realm and the origins of its service, and leaves the limits to that, as the manual advises.
func (s *site) balancerXML() string {
	return element("service", element("name", s.name+"-balancer"), element("accept", s.uri(s.address)), element("type", "balancer"),
		element("accept-options", s.listenerOptions(), s.sharedOptions), s.constraintsXML())
}

// clusterXML has a key, without which members do not believe each other about a client, and the timing for slow networks, so
// that a busy machine does not split the cluster.
func (s *site) clusterXML(member int) string {
	key := writeFile(s.t, s.dir, "cluster.key", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n")
	return element("cluster", element("name", "rules"), element("accept", "tcp://"+s.links[member]), element("connect", "tcp://"+s.links[1-member]),
		element("kz:key-file", key), element("kz:profile", "wan"))
}

// otherXML is a second service like the one under test.
func (s *site) otherXML() string {
	other := *s
	other.name = "other"
	return other.serviceXML(s.listenerOptions())
}
