package replay

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// messagesOf returns the payloads, with a bar behind each complete message.
func messagesOf(r Records) (text []byte) {
	r.Each(func(f *wsproto.Frame) {
		if text = append(text, f.Data...); f.Last() {
			text = append(text, '|')
		}
	})
	return text
}

func TestHistoryReplaysWhatABufferDoes(t *testing.T) {
	testkit.Slow(t)
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 1))
		var b Buffer
		var h History
		var pending []wsproto.Frame
		for range 300 {
			switch r.IntN(30) {
			case 0:
				n := r.Uint64N(b.Count() + 2)
				b.DropBefore(n)
				h.DropBefore(n)
			case 1:
				h.Trim(r.IntN(5 * blockSize))
				b.DropBefore(h.First())
			case 2:
				b.Truncate()
				h.Truncate()
			case 3:
				s := h.Snapshot()
				b, h = s.Restore(), s.RestoreHistory()
			default:
				if len(pending) == 0 {
					payload := make([]byte, r.IntN(1<<r.IntN(15)))
					for i := range payload {
						payload[i] = byte(r.Uint32())
					}
					pending = randomFrames(r, payload)
				}
				b.Append(&pending[0])
				h.Append(&pending[0])
				pending = pending[1:]
			}
			from := b.First() + r.Uint64N(b.Count()-b.First()+2)
			want, wantOK := b.After(from)
			got, ok := h.After(from)
			if h.First() != b.First() || h.Count() != b.Count() || ok != wantOK || !bytes.Equal(messagesOf(got), messagesOf(want)) {
				t.Fatalf("seed %d: after %d of [%d, %d): %d bytes, %v; want %d, %v", seed, from, h.First(), h.Count(), len(got), ok, len(want), wantOK)
			}
			if (h.Cap() == 0) != (b.Len() == 0) {
				t.Fatalf("seed %d: %d bytes take %d", seed, b.Len(), h.Cap())
			}
		}
	}
}

func TestKeepLastCountsMessagesThatSpanBlocks(t *testing.T) {
	const size = 3 * blockSize
	for n, want := range map[uint64]uint64{0: 3, 1: 2, size: 2, size + 1: 1, 3 * size: 0, 4 * size: 0} {
		var h History
		for range 3 {
			h.Append(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: size, Data: make([]byte, size)})
		}
		if h.KeepLast(n); h.First() != want {
			t.Errorf("for the last %d bytes, %d messages are dropped, want %d", n, h.First(), want)
		}
	}
}
