package buffers

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestGetRoundsUpToAPowerOfTwo(t *testing.T) {
	for size, want := range map[int]int{0: 64, 64: 64, 65: 128, 65535: 65536, 65536: 65536, 65537: 131072, maxSize: maxSize, maxSize + 1: maxSize + 1} {
		b := Get(size)
		if len(b.B) != 0 || cap(b.B) != want {
			t.Errorf("Get(%d): length %d and capacity %d, want 0 and %d", size, len(b.B), cap(b.B), want)
		}
		Put(b)
	}
}

// Buffers that have grown by the built-in append, or come from elsewhere, never reach a caller who asks for much less.
func TestForeignBuffersJoinTheClassBelow(t *testing.T) {
	Put(nil)
	for _, capacity := range []int{0, 63, 100, 1500, 70_000, maxSize + 1} {
		Put(&Buffer{B: make([]byte, capacity/2, capacity)})
	}
	for size := minSize; size <= maxSize; size *= 2 {
		if b := Get(size); len(b.B) != 0 || cap(b.B) != size {
			t.Errorf("Get(%d): length %d and capacity %d", size, len(b.B), cap(b.B))
		}
	}
}

// Several buffers change at random beside plain slices. If two ever shared memory, one would differ.
func TestBuffersKeepTheirBytes(t *testing.T) {
	source := rand.NewChaCha8([32]byte{1})
	random := rand.New(source)
	var got [8]*Buffer
	var want [8][]byte
	for step := range 5000 {
		i, p := random.IntN(len(got)), make([]byte, random.IntN(1<<random.IntN(15)))
		_, _ = source.Read(p)
		switch random.IntN(6) {
		case 0:
			Put(got[i])
			got[i], want[i] = Clone(p), p
		case 1:
			got[i], want[i] = Set(got[i], p), p
		case 2:
			got[i] = Grow(got[i], 0)
			from := random.IntN(len(want[i]) + 1)
			got[i], want[i] = Set(got[i], got[i].B[from:]), want[i][from:]
		default:
			got[i], want[i] = Append(got[i], p), append(want[i], p...)
		}
		for k, b := range got {
			if b != nil && !bytes.Equal(b.B, want[k]) {
				t.Fatalf("step %d: buffer %d differs", step, k)
			}
		}
	}
}

func TestAppendGrowsPastTheLargestClass(t *testing.T) {
	p := bytes.Repeat([]byte("abc"), 1<<20)
	if b := Append(Append(Clone(p), p), p); !bytes.Equal(b.B, bytes.Repeat(p, 3)) {
		t.Errorf("got %d bytes that differ from the %d appended", len(b.B), 3*len(p))
	}
}

func TestQuarantineKeepsBuffersFromReuse(t *testing.T) {
	before, during := Get(100), Get(100)
	Put(before)
	end := Quarantine()
	Put(during)
	end()
	for range 10 {
		if b := Get(100); b == before || b == during {
			t.Fatal("a buffer is reused")
		}
	}
}
