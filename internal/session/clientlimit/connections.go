package clientlimit

import (
	"hash/maphash"
	"math"
	"net/netip"
	"sync"
)

// shards is the number of independently locked parts of a table.
const shards = 64

// counts holds the number of open connections by key. A key is removed with its last connection, so the table is never
// larger than the number of connections and never has to evict.
//
// A key is a 64-bit hash with a secret seed, so that no client can choose to collide with another. The key 0 means no
// limit.
type counts [shards]struct {
	mu   sync.Mutex
	open map[uint64]count
}

// A count holds the number of connections of one key, and how many of them are closing. Closing connections do not
// count toward the limit, because their client may already be reconnecting. At most max(limit, minClosingRoom) are
// exempt in this way.
type count struct{ all, closing int32 }

const minClosingRoom = 8

func (n count) isFull(limit int) bool {
	return int(n.all)-min(int(n.closing), max(limit, minClosingRoom)) >= limit
}

// add counts one more connection for key. It reports false, and counts nothing, if key is already at its limit.
func (c *counts) add(key uint64, limit int) (added bool) {
	if key == 0 {
		return true
	}
	s := &c[key%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.open[key]
	if n.isFull(limit) {
		return false
	}
	if s.open == nil {
		s.open = make(map[uint64]count)
	}
	s.open[key] = count{n.all + 1, n.closing}
	return true
}

func (c *counts) has(key uint64, limit int) bool {
	s := &c[key%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	return key != 0 && s.open[key].isFull(limit)
}

// adjust changes the count of key by the amounts in by. The key must have at least one connection.
func (c *counts) adjust(key uint64, by count) {
	if key == 0 {
		return
	}
	s := &c[key%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.open[key]; n.all+by.all > 0 {
		s.open[key] = count{n.all + by.all, n.closing + by.closing}
	} else {
		delete(s.open, key)
	}
}

// A Claim represents one connection in the counts of its address and its user. The zero value is counted nowhere.
type Claim struct {
	counts     *counts
	addr, user uint64
	next       *Claim // a further claim under the limits of another service; usually nil
	isClosing  bool
}

// claimFor returns a claim with the keys under which l would count a client. It changes no count.
func (l *Limits) claimFor(addr netip.Addr, name string) (c Claim) {
	if l == nil {
		return c
	}
	if l.Connections > 0 {
		if who, ok := l.clientAt(addr); ok {
			c.addr = maphash.Comparable(l.tables.seed, who)
		}
	}
	if l.UserConnections > 0 && name != "" {
		c.user = maphash.Comparable(l.tables.seed, user{l.service, name})
	}
	if c.addr != 0 || c.user != 0 {
		c.counts = &l.tables.connections
	}
	return c
}

// A user is one login name at one service.
type user struct {
	service uint64
	name    string
}

// Reserve counts a new connection from addr toward the connection limits. If a limit is reached, it counts nothing and
// returns that limit's option. user is "" without a login. l may be nil.
func (l *Limits) Reserve(addr netip.Addr, user string) (_ Claim, exceeded Option) {
	c := l.claimFor(addr, user)
	switch {
	case c.counts == nil:
		return c, None
	case l.readOnly && c.counts.has(c.addr, l.Connections):
		return Claim{}, Connections
	case l.readOnly && c.counts.has(c.user, l.UserConnections):
		return Claim{}, UserConnections
	case l.readOnly:
		return Claim{}, None
	}
	if added := c.counts.add(c.addr, l.Connections); !added {
		return Claim{}, Connections
	}
	if added := c.counts.add(c.user, l.UserConnections); !added {
		c.counts.adjust(c.addr, count{all: -1})
		return Claim{}, UserConnections
	}
	return c, None
}

// Keys returns the keys under which the address and the user are counted within this process. A key is 0 if no limit
// applies. l may be nil.
func (l *Limits) Keys(addr netip.Addr, user string) [2]uint64 {
	c := l.claimFor(addr, user)
	return [2]uint64{c.addr, c.user}
}

// FullKeys returns those of the [Limits.Keys] that have no room for another connection.
func (l *Limits) FullKeys(addr netip.Addr, user string) (keys []uint64) {
	c := l.claimFor(addr, user)
	if l.tables.connections.has(c.user, l.UserConnections) {
		keys = append(keys, c.user)
	}
	if l.tables.connections.has(c.addr, l.Connections) {
		keys = append(keys, c.addr)
	}
	return keys
}

// Recount releases old, the claim of an established connection, and returns a new claim under the limits l, even if
// that exceeds them. l may be nil.
func (l *Limits) Recount(old Claim, addr netip.Addr, user string) Claim {
	c := l.claimFor(addr, user)
	if c == old {
		return c
	}
	if c.counts != nil {
		c.counts.add(c.addr, math.MaxInt32)
		c.counts.add(c.user, math.MaxInt32)
	}
	old.Release()
	return c
}

// Join adds other to c, so that both are released together.
func (c *Claim) Join(other Claim) {
	switch {
	case other.IsZero():
	case c.IsZero():
		*c = other
	default:
		c.next = &Claim{other.counts, other.addr, other.user, c.next, other.isClosing}
	}
}

// MarkClosing counts the connection as one that its client has closed.
func (c *Claim) MarkClosing() {
	for at := c; at != nil && !at.IsZero() && !at.isClosing; at = at.next {
		at.isClosing = true
		at.counts.adjust(at.addr, count{closing: 1})
		at.counts.adjust(at.user, count{closing: 1})
	}
}

// IsClosing reports whether [Claim.MarkClosing] was called.
func (c *Claim) IsClosing() bool { return c.isClosing }

// IsZero reports whether c is counted nowhere.
func (c *Claim) IsZero() bool { return c.counts == nil }

// Take returns c and leaves the zero value in its place.
func (c *Claim) Take() Claim {
	taken := *c
	*c = Claim{}
	return taken
}

// Release removes the connection from its counts, and zeroes c.
func (c *Claim) Release() {
	if c.counts != nil {
		c.release()
	}
}

func (c *Claim) release() {
	by := count{all: -1}
	if c.isClosing {
		by.closing = -1
	}
	c.counts.adjust(c.addr, by)
	c.counts.adjust(c.user, by)
	if c.next != nil {
		c.next.release()
	}
	*c = Claim{}
}
