//go:build linux

// Package illness runs clients against a site in which one member is alive but does not serve them. A site is a [Cluster],
// or HAProxy in front of the same backends.
package illness

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

const (
	// Members is the usual size of a site, and the smallest.
	Members = 3
	// Ill is the index of the member that falls ill.
	Ill = Members - 1
)

// An Illness is what goes wrong at the member [Ill].
type Illness string

// The illnesses.
const (
	// Failing is a backend that responds with 101, and then closes with 1011.
	Failing Illness = "failing"
	// Unreachable is a member to which clients cannot connect, while other members can. The public name does not lead to it.
	// Behind HAProxy, it is a backend that refuses connections.
	Unreachable Illness = "unreachable"
	// Quitting is a backend that responds with 101, and then closes with 1000, which balancers do not count as a failure.
	Quitting Illness = "quitting"
)

// Kinds returns the kinds of plain clients that a balancer can send into the illness.
func (i Illness) Kinds() []Kind {
	if i == Unreachable {
		return []Kind{Follower}
	}
	return []Kind{Ordinary, Follower}
}

// A Site is a backend for each member, and the public address at which clients reach them.
type Site struct {
	// ClientIPs are the source addresses, which new clients take in turn.
	ClientIPs []string
	// Entrances are the members to which the public name leads.
	Entrances []int

	t         *testing.T
	illness   Illness
	numIll    int
	uri       string
	addresses []string // ip:port of the URI's host, by member
	backends  []*backend
	firewall  *firewall // nil unless the illness keeps clients from a member
	clients   atomic.Int64
}

// newSite starts the backends in network, each on the address of its member.
func newSite(t *testing.T, network string, o Options) *Site {
	const clientNetworks, hostsPerNetwork = 4, 250
	s := &Site{t: t, illness: cmp.Or(o.Illness, Failing), numIll: max(o.NumIll, 1)}
	for i := range o.size() {
		s.backends = append(s.backends, startBackend(t, fmt.Sprintf("%s.%d", network, i+1), i))
	}
	for range clientNetworks {
		clients := harness.FreeNetwork(t)
		for host := range hostsPerNetwork {
			s.ClientIPs = append(s.ClientIPs, fmt.Sprintf("%s.%d", clients, host+1))
		}
	}
	return s
}

// setAddresses publishes the balancers at addresses under the host of uri.
func (s *Site) setAddresses(uri string, addresses []string) {
	s.uri, s.addresses = uri, addresses
	for i := range addresses {
		s.Entrances = append(s.Entrances, i)
	}
}

// addFirewall makes [Site.SetIll] block clients at the member [Ill].
func (s *Site) addFirewall() {
	s.firewall = newFirewall(s.t, s.addresses[Ill])
	s.Entrances = slices.Delete(s.Entrances, Ill, Ill+1)
}

// SetIll begins or ends the illness. It affects new connections only.
func (s *Site) SetIll(isIll bool) {
	var code uint32
	switch {
	case s.firewall != nil:
		s.firewall.set(isIll)
	case s.illness == Unreachable:
		s.backends[Ill].setListening(!isIll)
	case isIll && s.illness == Quitting:
		code = codeNormal
	case isIll:
		code = codeFailure
	}
	for i := range s.numIll {
		s.backends[Ill-i].closeCode.Store(code)
	}
}

// DisconnectIllMember has the backend of the member [Ill] close its sessions with 1001, so that libraries reconnect.
func (s *Site) DisconnectIllMember() { s.backends[Ill].closeSessions() }

// entrance returns the member at which the nth client arrives, as with DNS round robin.
func (s *Site) entrance(n int) int { return s.Entrances[n%len(s.Entrances)] }
