package demo

import (
	"fmt"
	"net/netip"
	"strconv"
)

// What the configurations of a home say; TestPlaces holds them to it.
const (
	publicHost = "localhost"
	publicPort = 8001
	groupPort  = 44444 // where the members find each other
)

// backEndPort is what member.xml says.
const backEndPort = 8101

// A place is where one member lives.
type place struct {
	Key    byte // that kills it
	Name   string
	File   string
	Host   netip.Addr
	Gossip uint16
	Public uint16 // port of the page and the balancer
	Own    uint16 // port of the member's own services; Public, unless the members share Host
	Group  uint16
	Back   uint16 // port of the back end, the same for all members
}

var places = [...]place{
	{'1', "member-1", "cluster-member-1.xml", netip.AddrFrom4([4]byte{127, 0, 0, 4}), 5942, publicPort, publicPort, groupPort, backEndPort},
	{'2', "member-2", "cluster-member-2.xml", netip.AddrFrom4([4]byte{127, 0, 0, 5}), 5943, publicPort, publicPort, groupPort, backEndPort},
}

// placesAt are the places with every port moved up by shift.
func placesAt(shift uint16) []*place {
	var list []*place
	for _, p := range places {
		p.Gossip += shift
		p.Public += shift
		p.Own += shift
		p.Group += shift
		p.Back += shift
		list = append(list, &p)
	}
	return list
}

// firstOwnPort is the port of the first member's own services where the members share 127.0.0.1.
const firstOwnPort = 8201

// placesOnOneAddress are the places for a system whose only loopback address is 127.0.0.1, such as macOS.
func placesOnOneAddress(shift uint16) []*place {
	list := placesAt(shift)
	for i, p := range list {
		p.Host, p.Own = netip.AddrFrom4([4]byte{127, 0, 0, 1}), firstOwnPort+uint16(i)+shift
	}
	return list
}

// sharesHost reports whether the member differs from the other by its port alone.
func (p *place) sharesHost() bool { return p.Own != p.Public }

// URI is where the member's echo service answers.
func (p *place) URI() string { return fmt.Sprintf("ws://%s/echo", p.address()) }

// PublicURI is where the balancer of either member answers.
func (p *place) PublicURI() string { return fmt.Sprintf("ws://%s:%d/echo", publicHost, p.Public) }

// GuestURI is where the member's service for the demo's clients answers.
func (p *place) GuestURI() string { return fmt.Sprintf("ws://%s/private", p.address()) }

// PublicGuestURI is where the balancer of either member sends them there.
func (p *place) PublicGuestURI() string {
	return fmt.Sprintf("ws://%s:%d/private", publicHost, p.Public)
}

// CenterURI is where either member has the Command Center.
func (p *place) CenterURI() string { return p.PageURI() + "commandcenter/" }

// PageURI is where either member has the demo page.
func (p *place) PageURI() string { return fmt.Sprintf("http://%s:%d/", publicHost, p.Public) }

func (p *place) address() netip.AddrPort { return netip.AddrPortFrom(p.Host, p.Own) }

// backEnd is where the members connect to.
func (p *place) backEnd() netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), p.Back)
}

// defines are the ports as the command line of a member has them.
func (p *place) defines() []string {
	port := func(name string, n uint16) string { return name + "=" + strconv.Itoa(int(n)) }
	return []string{
		"-D", port("gateway.base.port", p.Public),
		"-D", port("gateway.extras.port", p.Public),
		"-D", "node.hostname=" + p.Host.String(),
		"-D", "gateway.ip.address=" + p.Host.String(),
		"-D", port("cluster.port", p.Gossip),
		"-D", port("discovery.port", p.Group),
		"-D", "back.end=" + p.backEnd().String(),
	}
}
