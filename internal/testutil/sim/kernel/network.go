//go:build linux

package kernel

import (
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"time"
)

// loopbackDelay is how long a packet takes within one host.
const loopbackDelay = 10 * time.Microsecond

// A Network is a set of hosts with one clock.
type Network struct {
	Delay time.Duration // of a packet between two hosts

	clock   clock
	hosts   map[netip.Addr]*Host
	filters []*func(Packet) Verdict
	all     []*Process
}

// A Packet is what a filter sees of a TCP segment or a UDP datagram.
type Packet struct {
	From, To netip.AddrPort
	UDP      bool
	SYN      bool // it opens a TCP connection
}

// A Verdict is what a filter does to a packet. The zero value lets it pass.
type Verdict struct {
	Drop   bool
	Reject bool // as if nobody listened
	Delay  time.Duration
}

// oneAtATime serializes simulations, which share the runtime's random numbers.
var oneAtATime sync.Mutex

// Run calls f with an empty network in a new bubble, and kills all processes when f returns. It reports false if f is blocked
// for good instead. It leaves GOMAXPROCS at 1.
func Run(seed uint64, f func(*Network)) (finished bool) {
	oneAtATime.Lock()
	defer oneAtATime.Unlock()
	runtime.GOMAXPROCS(1)
	return simulate(seed, func() {
		n := &Network{Delay: 250 * time.Microsecond, hosts: make(map[netip.Addr]*Host)}
		defer n.killAll()
		n.NewHost("kernel").Start("kernel", nil).Do(func() {
			n.clock.start()
			f(n)
		})
	})
}

func (n *Network) killAll() {
	n.filters = nil
	for _, p := range n.all {
		p.Kill()
	}
}

// Elapsed returns the virtual time since the start.
func (n *Network) Elapsed() time.Duration { return n.clock.now() }

// Filter applies f to each packet that does not go to a loopback address, until remove is called.
func (n *Network) Filter(f func(Packet) Verdict) (remove func()) {
	n.filters = append(n.filters, &f)
	return func() {
		n.filters = slices.DeleteFunc(n.filters, func(other *func(Packet) Verdict) bool { return other == &f })
	}
}

// route returns the host that a packet reaches and the combined verdict of the filters, or nil if the packet is lost.
func (n *Network) route(from *Host, p Packet) (*Host, Verdict) {
	if p.To.Addr().IsLoopback() {
		return from, Verdict{Delay: loopbackDelay}
	}
	to, v := from, Verdict{Delay: loopbackDelay}
	if !from.owns(p.To.Addr()) {
		to, v.Delay = n.hosts[p.To.Addr()], n.Delay
		if to == nil || to.unplugged || from.unplugged {
			return nil, v
		}
	}
	for _, f := range n.filters {
		one := (*f)(p)
		if one.Drop {
			return nil, v
		}
		v.Reject, v.Delay = v.Reject || one.Reject, v.Delay+one.Delay
	}
	return to, v
}
