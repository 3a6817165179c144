package rulestest

import "github.com/kzfast/kzfast/internal/testutil/freeport"

// relayConfigurations returns those of a member whose backend connections lead to a closed port, and of its peer. The peer
// has the same rules and also denies every address, so a client would fail if it had to pass them a second time.
func (s *site) relayConfigurations(security string) []string {
	cutOff := *s
	cutOff.service.properties += element("kz:connect.relay", "on")
	peer := cutOff
	cutOff.service.connectOptions += element("tcp.transport", "tcp://"+s.closedPort)
	peer.behind, peer.acceptOptions = s.peerAddress, element("kz:client.deny", "0.0.0.0/0")
	return []string{
		cutOff.serviceXML(s.listenerOptions()) + cutOff.innerXML() + s.pagesXML() + security + s.clusterXML(0),
		peer.serviceXML(s.listenerOptions()) + peer.innerXML() + security + s.clusterXML(1),
	}
}

func (s *site) prepareRelay() {
	s.behind, s.peerAddress, s.closedPort = s.address, freeport.At(s.t, loopback), freeport.At(s.t, loopback)
}

// awaitRelay waits until the peer offers the backend of each service.
func (s *site) awaitRelay() {
	want := 1.0
	if s.inner != nil {
		want++
	}
	await(s.t, "the peer offers the backend", func() bool { return s.members[0].metric("gateway_upstream_relay_available") == want })
}
