package backendrelay

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
)

// A directory lists the other members that are online. It has one writer, and any number of readers.
type directory struct{ peers atomic.Pointer[[]*peer] }

// A peer is another member with its latest advert. It is immutable.
type peer struct {
	cluster.Member
	cluster  *cluster.Cluster
	linked   bool
	draining bool
	advert   []byte
	offer    offer // offer lists the backends to which the member can relay. It is empty unless the member is up.
	stop     stop
}

func (d *directory) list() []*peer {
	if peers := d.peers.Load(); peers != nil {
		return *peers
	}
	return nil
}

// at returns the peer with that cluster port, or nil.
func (d *directory) at(addr netip.AddrPort) *peer {
	for _, p := range d.list() {
		if p.Addr == addr {
			return p
		}
	}
	return nil
}

func (d *directory) update(c *cluster.Cluster) {
	var peers []*peer
	known, others := d.list(), c.Others()
	for _, e := range c.Adverts() {
		linked := slices.ContainsFunc(others, func(o cluster.Other) bool { return o.Instance == e.Member.Instance && o.Linked })
		isUnchanged := func(p *peer) bool {
			return p.Instance == e.Member.Instance && p.linked == linked && bytes.Equal(p.advert, e.Advert)
		}
		if i := slices.IndexFunc(known, isUnchanged); i >= 0 {
			peers = append(peers, known[i])
			continue
		}
		p := &peer{Member: e.Member, cluster: c, linked: linked, advert: e.Advert}
		if a, err := balance.DecodeAdvert(e.Advert); err == nil && a.State == balance.Up { // Package members logs a decoding error.
			p.offer, _ = decodeOffer(a.Backends) // The entries before an error are valid.
		} else if err == nil {
			p.draining = a.State == balance.Draining
			p.stop, _ = decodeStop(a.Backends) // The fields before an error are valid.
		}
		peers = append(peers, p)
	}
	d.peers.Store(&peers)
}

func (d *directory) offers(k key, isUsable func(netip.AddrPort) bool) bool {
	return slices.ContainsFunc(d.list(), func(p *peer) bool { return slices.ContainsFunc(p.offer[k], isUsable) })
}

// routes lists the ways to relay to the backend k, ordered by backend address and then by preference. Rendezvous
// hashing spreads the addresses over the peers. It also keeps each address with the same peer while other peers come
// and go, which matters because localhost is a different server at each peer. A peer whose cluster link is down is
// listed last rather than omitted, since it may only be busy.
func (d *directory) routes(k key, tlsTimeout time.Duration) []upstream.Route {
	var all []*route
	for _, p := range d.list() {
		for _, addr := range p.offer[k] {
			all = append(all, &route{p, k, addr, sha256.Sum256(fmt.Append(nil, p.Addr, addr))})
		}
	}
	slices.SortFunc(all, func(a, b *route) int {
		switch {
		case a.addr != b.addr:
			return a.addr.Compare(b.addr)
		case a.peer.linked == b.peer.linked:
			return bytes.Compare(a.score[:], b.score[:])
		case a.peer.linked:
			return -1
		}
		return 1
	})
	routes := make([]upstream.Route, len(all))
	for i, r := range all {
		routes[i] = upstream.Route{Member: r.peer.ID, Via: r.peer.Addr, Addr: r.addr, Path: &dialer.Path{Relay: r, TLSTimeout: tlsTimeout}}
	}
	return routes
}

// A route leads to one address through one peer. It implements [dialer.Relay].
type route struct {
	peer  *peer
	key   key
	addr  netip.AddrPort
	score [sha256.Size]byte
}

func (r *route) Request(preamble []byte) (*dialer.Path, []byte) {
	c := r.peer.cluster
	return dialer.ToMember(c.RelaySource(), cluster.BackendRelayByte, c.BackendRelayTLS(r.peer.Addr)), (&request{r.key, r.addr, preamble}).encode()
}
