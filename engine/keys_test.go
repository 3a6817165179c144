//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"testing"
	"unsafe"

	"github.com/kzfast/kzfast/internal/testutil/integrity"
)

// However many conns are busy, a loop holds keys for minKeys of them.
func TestKeysAreBounded(t *testing.T) {
	l := &Loop{engine: new(Engine), sweeping: true}
	conns := make([]TLS, minKeys+500)
	for i := range conns {
		l.keysOf(&conns[i])
	}
	for i := range 100 {
		l.dropKeys(&conns[7*i])
	}
	have := 0
	for i := range conns {
		if k := conns[i].keys; k != nil {
			have++
			if k.t != &conns[i] || l.keys[k.at] != k {
				t.Fatalf("keys of conn %d are out of place", i)
			}
		}
	}
	if have != len(l.keys) || have > minKeys || have < minKeys-100 {
		t.Errorf("%d conns have keys, the loop knows %d", have, len(l.keys))
	}
}

func TestStormKeepsFewKeysAndDisplacesNoBusyConns(t *testing.T) {
	l := &Loop{engine: new(Engine), sweeping: true}
	busy, storm := make([]TLS, minKeys), make([]TLS, 3*minKeys)
	withKeys := func(conns []TLS) (n int) {
		for i := range conns {
			if conns[i].keys != nil {
				n++
			}
		}
		return n
	}
	for i := range busy {
		l.keysOf(&busy[i])
	}
	for i := range storm {
		l.welcome(&storm[i])
		l.keysOf(&storm[i])
		if i%3 == 0 {
			l.dropKeys(&storm[i]) // it has left
		}
	}
	if a, b := withKeys(busy), withKeys(storm); a != len(busy) || b == 0 || b > newcomerKeys {
		t.Errorf("%d of %d busy conns have keys, and %d newcomers", a, len(busy), b)
	}
	if k := l.keysOf(&storm[1]); k.first {
		t.Error("a conn that is still busy is still a newcomer")
	}
}

func TestKeysDoNotShareTheSizeClassOfIdleConns(t *testing.T) {
	const classBytes = 16 // between neighboring classes of this size
	if k, c := unsafe.Sizeof(keys{}), unsafe.Sizeof(TLS{}); (k-1)/classBytes == (c-1)/classBytes {
		t.Errorf("keys take %d bytes and a TLS %d", k, c)
	}
}

// Peers that do not finish their records cost what they have sent.
func TestPartsAreBounded(t *testing.T) {
	l := &Loop{engine: new(Engine)}
	var held []*part
	large := 0
	for range 100 {
		k := l.keepPart([]byte("begun"))
		if held = append(held, k); cap(k.b) > 64 {
			large++
		}
	}
	for _, k := range held {
		l.dropPart(k)
	}
	if large != spareParts || len(l.parts) != spareParts {
		t.Errorf("%d large buffers, %d kept, want %d", large, len(l.parts), spareParts)
	}
}

// A paused conn may have been sent more than one record together with the end of its
// handshake, and reads on before it has delivered them.
func TestJoinLongPart(t *testing.T) {
	l := start(t, Options{Loops: 1}).Loop(0)
	early := pattern(2 * maxRecord)
	var got []byte
	onLoop(t, l, func() {
		p := l.buf[:copy(l.buf, "end")]
		got = bytes.Clone(l.join(&part{b: early}, p))
	})
	if !bytes.Equal(got, append(early, "end"...)) {
		t.Errorf(integrity.Marker+"%d bytes, want %d", len(got), len(early)+len("end"))
	}
}

func TestFreeMemoryDecidesHowManyConnsKeepKeys(t *testing.T) {
	for limit, want := range map[int64]int{32 << 20: minKeys, 64 << 30: maxKeys} {
		e := start(t, Options{Loops: 1, readMemory: (&fakeMemory{limit: limit}).read})
		if got := e.Loop(0).keysLimit(); got != want {
			t.Errorf("with %d bytes: keys for %d conns, want %d", limit, got, want)
		}
	}
	l := &Loop{engine: new(Engine), sweeping: true}
	l.engine.limits.keys.Store(maxKeys)
	subscribers := make([]TLS, 10_000)
	for i := range subscribers {
		l.keysOf(&subscribers[i])
	}
	if len(l.keys) != len(subscribers) {
		t.Errorf("%d of %d subscribers have keys", len(l.keys), len(subscribers))
	}
}
