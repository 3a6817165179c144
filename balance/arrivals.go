package balance

import (
	"encoding/binary"
	"net/netip"
	"sync/atomic"
)

// A member may live and take clients while the way of some of them to it is closed: by a
// firewall, or because it has a private address. A client that comes back to the balancer may
// as well open its second connection. What tells the two apart is whether its first one has
// arrived. So each member tells the others once a second who has come to its own addresses:
//
//	number 1, count 1, visitor 2 times count
//
// The number grows by one with each report, so that a lost one is noticed. A count of [manyVisitors]
// says that there were more than are named. All this stands behind the member's number of clients,
// where earlier releases do not look for anything.

// A Visitor stands for the address of a client, or its network in IPv6. Members exchange it.
// Many addresses share one, so that it tells little of who a client is. 0 is nobody.
type Visitor uint16

// VisitorAt is the visitor with an address.
func VisitorAt(a netip.Addr) Visitor {
	if !a.IsValid() {
		return 0
	}
	var buf [16]byte
	return Visitor(max(1, shortHash(appendPrefix(buf[:0], a))))
}

// shortHash is FNV-1a, folded: members of all releases have to agree on it.
func shortHash(b []byte) uint16 {
	sum := uint32(2166136261)
	for _, c := range b {
		sum = (sum ^ uint32(c)) * 16777619
	}
	return uint16(sum ^ sum>>16)
}

const (
	maxVisitors  = 90 // leaves room for the rest of a load sample
	manyVisitors = 255
)

// An Arrivals collects who comes to this member. The zero value is ready.
type Arrivals struct {
	list   atomic.Pointer[visitors]
	number byte // of the next report

	endsStreak atomic.Bool // see EndStreak
}

type visitors struct {
	count atomic.Uint32
	who   [maxVisitors]atomic.Uint32
}

// Start begins to count. Until then, and in the first report without it, the arrivals are unknown.
func (a *Arrivals) Start() { a.list.Store(new(visitors)) }

// Add notes a client. It is safe for any goroutine and waits for nobody.
func (a *Arrivals) Add(v Visitor) {
	l := a.list.Load()
	if l == nil || v == 0 {
		return
	}
	if i := l.count.Add(1) - 1; i < maxVisitors {
		l.who[i].Store(uint32(v))
	}
}

// EndStreak has the next report say that many have arrived, which ends the verdict [Unreached] at every member. It is safe for
// any goroutine.
func (a *Arrivals) EndStreak() { a.endsStreak.Store(true) }

// Append appends a report of those since the last one. Who comes this very moment may be in none.
func (a *Arrivals) Append(dst []byte) []byte {
	dst = append(dst, a.number)
	a.number++
	l := a.list.Load()
	if l == nil || l.count.Load() > 0 {
		a.list.Store(new(visitors))
	}
	endsStreak := a.endsStreak.Swap(false)
	if l == nil || endsStreak { // without l, nobody has counted yet
		return append(dst, manyVisitors)
	}
	n := l.count.Load()
	if n > maxVisitors {
		return append(dst, manyVisitors)
	}
	dst = append(dst, byte(n))
	for i := range n {
		dst = binary.BigEndian.AppendUint16(dst, uint16(l.who[i].Load()))
	}
	return dst
}

// SkipArrivals returns what follows the report at the start of b.
func SkipArrivals(b []byte) []byte {
	size := 2
	if len(b) >= size && b[1] != manyVisitors {
		size += 2 * int(b[1])
	}
	return b[min(size, len(b)):]
}
