//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"math/rand/v2"
	"slices"
	"time"
)

const (
	// Between minKeys and maxKeys conns of a loop may have keys at once, depending on the free memory. A broadcast to more
	// has to derive keys for each message. maxKeys bounds the time of a sweep.
	minKeys, maxKeys = 4096, 65536
	// keyBytes is what the keys of one conn cost, with the collector's overhead.
	keyBytes = 4 << 10
	// newcomerKeys is how many more conns keep the keys of their handshakes: those of one round trip at a core's full rate.
	newcomerKeys = 256
	// keysIdle is how long keys stay unused, at most twice as long.
	keysIdle = 2 * time.Second
	// spareParts is how many buffers for unfinished records a loop keeps.
	spareParts = 16
)

// keys are what a busy conn has derived from its secrets. The struct is smaller than a [TLS] on purpose: in the same
// size class, the keys of a storm would leave holes between the conns that stay.
type keys struct {
	t      *TLS
	at     int32 // place in the loop's list, or among its newcomers
	used   bool  // since the last sweep
	first  bool  // they belong to a newcomer
	rx, tx key
}

// newcomers hold the keys of a loop's latest handshakes. Most clients fall idle after their upgrade. In the loop's list,
// their keys would displace those of busy conns, and be half of the live heap, which the collector multiplies during a storm.
type newcomers struct {
	keys [newcomerKeys]*keys
	next int32

	floodLog time.Time // when logFlood last wrote a line
}

// welcome gives t, whose handshake has just ended, the place of the oldest newcomer. If that conn is still busy, it
// derives its keys once more.
func (l *Loop) welcome(t *TLS) {
	n := &l.newcomers
	if oldest := n.keys[n.next]; oldest != nil {
		l.dropKeys(oldest.t)
	}
	l.sweepLater()
	t.keys = &keys{t: t, at: n.next, used: true, first: true}
	n.keys[n.next], n.next = t.keys, (n.next+1)%newcomerKeys
}

// keysOf returns t's keys. When too many conns have some, one chosen at random loses
// its own: unlike the one not used for longest, it is seldom the next to come.
func (l *Loop) keysOf(t *TLS) *keys {
	if t.keys != nil {
		t.keys.used = true
		return t.keys
	}
	l.sweepLater()
	if len(l.keys) >= l.keysLimit() {
		l.dropKeys(l.keys[rand.IntN(len(l.keys))].t)
	}
	t.keys = &keys{t: t, at: int32(len(l.keys)), used: true}
	l.keys = append(l.keys, t.keys)
	return t.keys
}

func (l *Loop) keysLimit() int { return int(min(max(l.engine.limits.keys.Load(), minKeys), maxKeys)) }

func (l *Loop) dropKeys(t *TLS) {
	k := t.keys
	if k == nil {
		return
	}
	t.keys = nil
	if k.first {
		l.newcomers.keys[k.at] = nil
		return
	}
	last := len(l.keys) - 1
	l.keys[k.at] = l.keys[last]
	l.keys[k.at].at = k.at
	l.keys[last] = nil
	l.keys = l.keys[:last]
}

func (l *Loop) sweepLater() {
	if !l.sweeping {
		l.sweeping = true
		l.After(keysIdle, l.sweepKeys)
	}
}

// sweepKeys drops what has not been used since the last sweep, and what exceeds a lowered limit.
func (l *Loop) sweepKeys() {
	l.sweeping = false
	for _, list := range [...][]*keys{l.keys, l.newcomers.keys[:]} {
		for _, k := range slices.Backward(list) {
			switch {
			case k == nil:
			case k.used && len(l.keys) <= l.keysLimit():
				k.used, k.rx.updates = false, 0
				l.sweepLater()
			default:
				l.dropKeys(k.t)
			}
		}
	}
}

// A part is the front of a record whose rest has not come.
type part struct {
	b    []byte
	home *Loop // whose spare it is; nil for one of its own
}

// keepPart copies p. Only a few conns get a buffer that has room for a whole record:
// a peer that never sends the rest costs no more than it has sent.
func (l *Loop) keepPart(p []byte) *part {
	if n := len(l.parts); n > 0 {
		k := l.parts[n-1]
		l.parts = l.parts[:n-1]
		k.b = append(k.b[:0], p...)
		return k
	}
	if l.partsMade < spareParts {
		l.partsMade++
		return &part{b: append(make([]byte, 0, maxRecord), p...), home: l}
	}
	return &part{b: append([]byte(nil), p...)}
}

func (l *Loop) dropPart(k *part) {
	if k != nil && k.home == l {
		l.parts = append(l.parts, k)
	}
}

// join puts k in front of p. The loop's buffer has room there for the front of one record;
// k is longer if it came with the end of the handshake.
func (l *Loop) join(k *part, p []byte) []byte {
	if len(p) == 0 || &p[0] != &l.buf[0] || len(k.b) > maxRecord {
		return append(k.b[:len(k.b):len(k.b)], p...)
	}
	at := maxRecord - len(k.b)
	copy(l.space[at:], k.b)
	return l.space[at : maxRecord+len(p)]
}
