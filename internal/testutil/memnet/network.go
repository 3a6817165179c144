// Package memnet is an in-memory network with delay, loss and partitions. It blocks only on channels and timers, so it works
// in a synctest bubble. Addresses are written as "ip:port".
package memnet

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// DefaultDelay is the delay of a new network.
const DefaultDelay = 2 * time.Millisecond

// A Network connects endpoints. It is safe for any goroutine.
type Network struct {
	mu    sync.Mutex
	rng   *rand.Rand
	hosts map[string]*Endpoint
	loss  float64                    // share of packets dropped and of dials that lose a second
	delay time.Duration              // see SetDelay
	cut   func(from, to string) bool // nil = none
	turn  chan struct{}              // closed and replaced when the topology changes
	noUDP bool                       // packets are dropped, streams work

	streamDelay atomic.Int64 // extra time.Duration that the data of a stream takes
}

// New returns a network whose delays and losses follow from seed.
func New(seed uint64) *Network {
	return &Network{
		rng: rand.New(rand.NewPCG(seed, 1)), hosts: make(map[string]*Endpoint),
		delay: DefaultDelay, turn: make(chan struct{}),
	}
}

// SetCut drops the packets, and holds up the streams, in each direction for which cut returns true.
func (n *Network) SetCut(cut func(from, to string) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = cut
	close(n.turn)
	n.turn = make(chan struct{})
}

// Split cuts the hosts of these addresses, with all their ports, from all other hosts. It replaces the previous cut.
func (n *Network) Split(side ...string) {
	ip := func(addr string) netip.Addr { return netip.MustParseAddrPort(addr).Addr() }
	in := make(map[netip.Addr]bool)
	for _, s := range side {
		in[ip(s)] = true
	}
	n.SetCut(func(from, to string) bool { return in[ip(from)] != in[ip(to)] })
}

// SetDelay makes a one-way trip take between 0.25 and 1.25 times d.
func (n *Network) SetDelay(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.delay = d
}

// SetStreamDelay adds d to the delay of the data in streams.
func (n *Network) SetStreamDelay(d time.Duration) { n.streamDelay.Store(int64(d)) }

// SetLoss drops a share of the packets, from 0 to 1, and delays the same share of dials by a second.
func (n *Network) SetLoss(share float64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.loss = share
}

// Heal removes the cut.
func (n *Network) Heal() { n.SetCut(nil) }

func (n *Network) isCut(from, to string) (bool, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cut != nil && n.cut(from, to), n.turn
}

func (n *Network) lag() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.delay/4 + time.Duration(n.rng.Int64N(int64(n.delay)))
}

func (n *Network) lost() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.loss > 0 && n.rng.Float64() < n.loss
}

// BlockUDP drops all packets, while streams keep working.
func (n *Network) BlockUDP(on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.noUDP = on
}

func (n *Network) udpBlocked() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.noUDP
}

func (n *Network) host(addr string) *Endpoint {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hosts[addr]
}

// Inject delivers a packet with any source address at once, whatever the partitions.
func (n *Network) Inject(from, to string, b []byte) {
	n.host(to).packets <- &memberlist.Packet{Buf: b, From: address(from), Timestamp: time.Now()}
}
