package clientlimit

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// These dimensions give the table of handshake rate limiters room for 131,072 clients in 4 MiB.
const (
	setsPerShard = 256
	setSize      = 8
)

// buckets is a set-associative cache of token buckets. A bucket is stored as the time at which it is full again, so a
// full bucket needs no slot.
//
// A new client always gets a slot, by evicting the fullest bucket in its set. So a flood of addresses locks nobody out,
// and evicts a client that is at its limit only if each of those addresses has used as many tokens. The set of an
// address depends on a secret seed.
type buckets [shards]struct {
	mu   sync.Mutex
	sets *[setsPerShard][setSize]bucket // nil until the first client
}

type bucket struct {
	client client
	fullAt time.Duration // when the bucket is full again, as time since epoch
}

// epoch is the origin of the buckets' times, which puts them on the monotonic clock.
var epoch = time.Now()

// update sets the time at which the token bucket of the client c is full again to the result of fn, which gets the
// current value.
func (t *Tables) update(c client, fn func(fullAt time.Duration) time.Duration) {
	hash := maphash.Comparable(t.seed, c)
	s := &t.handshakes[hash%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sets == nil {
		s.sets = new([setsPerShard][setSize]bucket)
	}
	set := &s.sets[hash/shards%setsPerShard]
	fullest := &set[0]
	for i := range set {
		b := &set[i]
		if b.client == c {
			b.fullAt = fn(b.fullAt)
			return
		}
		if b.fullAt < fullest.fullAt {
			fullest = b
		}
	}
	if fullAt := fn(0); fullAt != 0 {
		*fullest = bucket{c, fullAt}
	}
}

// Handshake takes a token for a handshake from addr, or returns how long the client has to wait for one. A refused
// handshake takes none.
func (l *Limits) Handshake(addr netip.Addr, now time.Time) (wait time.Duration) {
	return l.take(l.service, addr, now)
}

// InvalidAck is like [Limits.Handshake], but rate-limits invalid acknowledgements of resumable streams. They use a
// separate bucket, because even an honest client sends one if its stream ends while an acknowledgement is in transit.
func (l *Limits) InvalidAck(addr netip.Addr, now time.Time) (wait time.Duration) {
	return l.take(^l.service, addr, now)
}

func (l *Limits) take(service uint64, addr netip.Addr, now time.Time) (wait time.Duration) {
	c, ok := l.clientAt(addr)
	if !ok || !l.Handshakes.IsSet() {
		return 0
	}
	c.service = service
	const longest = 1 << 61 // a cap of 73 years, so that the sums below cannot overflow
	each := time.Duration(float64(time.Second) / l.Handshakes.PerSecond)
	refill, at := time.Duration(min(float64(each)*l.Handshakes.Burst, longest)), now.Sub(epoch)
	l.tables.update(c, func(fullAt time.Duration) time.Duration {
		current := min(max(fullAt, at), at+refill) // clamp, since a reload may have changed the rate
		switch wait = max(current+each-refill-at, 0); {
		case l.readOnly:
			return fullAt
		case wait > 0:
			return current
		}
		return current + each
	})
	return wait
}

// A KeptBucket is the snapshot of a client's handshake token bucket that is not full.
type KeptBucket struct {
	Service uint64 // the FNV-1a hash of the service's name
	Addr    [16]byte
	Refill  time.Duration // the time until the bucket is full
}

// Snapshot returns a snapshot of the handshake buckets. Connection counts need none, because a new process recounts
// them from its connections.
func (t *Tables) Snapshot(now time.Time) (list []KeptBucket) {
	at := now.Sub(epoch)
	for i := range t.handshakes {
		s := &t.handshakes[i]
		s.mu.Lock()
		for j := 0; s.sets != nil && j < setsPerShard; j++ {
			for _, b := range &s.sets[j] {
				if b.fullAt > at {
					list = append(list, KeptBucket{b.client.service, b.client.addr, b.fullAt - at})
				}
			}
		}
		s.mu.Unlock()
	}
	return list
}

// Restore restores the handshake buckets from a snapshot.
func (t *Tables) Restore(list []KeptBucket, now time.Time) {
	for _, k := range list {
		t.update(client{k.Service, k.Addr}, func(fullAt time.Duration) time.Duration { return max(fullAt, now.Sub(epoch)+k.Refill) })
	}
}
