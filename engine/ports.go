//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"net/netip"
	"sync"
	"syscall"
)

// PortStats are sums over all loops since New for one listening address.
type PortStats struct {
	Addr netip.AddrPort // zero for conns that were dialled
	Kind string         // of [ListenOptions]

	Conns    int64 // gauge: conns that came to it
	Accepted int64
	Refused  int64 // clients turned away above Spare or for want of fds
	BytesIn  int64 // on the wire
	BytesOut int64

	// Times that accept failed: because this process has no fd left, because the machine
	// is short of fds or memory, because the client was gone, for another reason.
	NoFile, NoMemory, Aborted, Failed int64
}

// portCounters are a loop's own, plain integers.
type portCounters struct {
	conns, accepted, refused, bytesIn, bytesOut, noFile, noMemory, aborted, other int64
}

// failed counts an error of accept that is not that of one client.
func (p *portCounters) failed(errno syscall.Errno) {
	switch errno {
	case syscall.EMFILE:
		p.noFile++
	case syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM:
		p.noMemory++
	default:
		p.other++
	}
}

// ports gives listening addresses numbers, so that a conn knows with seven bits where it
// came to. Number 0 is for dialled conns, the last for all addresses beyond. An address
// that is served again keeps its number.
type ports struct {
	mu    sync.Mutex // a leaf; loops take it for a moment, to tell where a conn came to
	known []PortStats

	system Sources // of dialled conns that have none of their own
}

func (p *ports) number(addr netip.AddrPort, kind string) uint8 {
	if !addr.IsValid() {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.known) == 0 {
		p.known = make([]PortStats, 1, 8)
	}
	for i := 1; i < len(p.known); i++ {
		if p.known[i].Addr == addr {
			p.known[i].Kind = cmp.Or(kind, p.known[i].Kind)
			return uint8(i)
		}
	}
	if len(p.known) == maxPorts {
		return maxPorts - 1
	}
	p.known = append(p.known, PortStats{Addr: addr, Kind: kind})
	return uint8(len(p.known) - 1)
}

// address is that of a number, zero for 0 and for addresses beyond.
func (p *ports) address(number uint8) (a netip.AddrPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if int(number) < len(p.known) {
		a = p.known[number].Addr
	}
	return a
}

// stats are all ports, with nothing counted yet.
func (p *ports) stats() []PortStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := append(make([]PortStats, 0, len(p.known)+1), p.known...)
	if len(list) == 0 {
		list = list[:1]
	}
	return list
}

func (s *PortStats) add(n *portCounters) {
	s.Conns += n.conns
	s.Accepted += n.accepted
	s.Refused += n.refused
	s.BytesIn += n.bytesIn
	s.BytesOut += n.bytesOut
	s.NoFile += n.noFile
	s.NoMemory += n.noMemory
	s.Aborted += n.aborted
	s.Failed += n.other
}

// port is the number of the port that c came to.
func (c *Conn) port() uint8 { return uint8(c.flags>>portShift) % maxPorts }

func (l *Loop) portOf(c *Conn) *portCounters { return &l.ports[c.port()] }
