package replay

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// randomFrames cuts a message into fragments, and those into chunks.
func randomFrames(r *rand.Rand, payload []byte) (frames []wsproto.Frame) {
	for op := wsproto.OpBinary; ; op = wsproto.OpContinuation {
		fragment := payload[:r.IntN(len(payload)+1)]
		if r.IntN(2) == 0 {
			fragment = payload
		}
		payload = payload[len(fragment):]
		f := wsproto.Frame{Op: op, Fin: len(payload) == 0, Len: int64(len(fragment)), Data: fragment}
		if cut := r.IntN(len(fragment) + 1); cut > 0 && cut < len(fragment) {
			f.Data = fragment[:cut]
			frames = append(frames, f)
			f.Off, f.Data = int64(cut), fragment[cut:]
		}
		if frames = append(frames, f); f.Fin {
			return frames
		}
	}
}

func TestBufferReplaysWhatItHasNotDropped(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		var b Buffer
		var sent [][]byte // the last is under way
		var pending []wsproto.Frame
		for step := range 300 {
			switch n := r.IntN(20); {
			case n == 0:
				b.DropBefore(r.Uint64N(b.Count() + 2))
			case n == 1:
				limit := r.IntN(500)
				if b.Trim(limit); b.Len() > max(limit, b.PartialLen()) {
					t.Fatalf("seed %d: %d bytes are left above a limit of %d", seed, b.Len(), limit)
				}
			case n == 2 && r.IntN(5) == 0:
				b.Truncate()
			case n == 3:
				s := b.Snapshot()
				b = s.Restore()
			case n == 4 && b.InMessage():
				b.DropPartial()
				sent, pending = sent[:len(sent)-1], nil
			default:
				if len(pending) == 0 {
					pending, sent = randomFrames(r, bytes.Repeat([]byte{byte(step)}, r.IntN(200))), append(sent, nil)
				}
				b.Append(&pending[0])
				sent[len(sent)-1], pending = append(sent[len(sent)-1], pending[0].Data...), pending[1:]
			}
			if complete := len(sent) - min(len(pending), 1); b.Count() != uint64(complete) || b.InMessage() != (len(pending) > 0) {
				t.Fatalf("seed %d: counted %d of %d messages", seed, b.Count(), complete)
			}
			from := r.Uint64N(b.Count() + 1)
			records, ok := b.After(from)
			var got []byte
			records.Each(func(f *wsproto.Frame) { got = append(got, f.Data...) })
			if want := from >= b.First() && !b.Snapshot().Truncated; ok != want || ok && !bytes.Equal(got, bytes.Join(sent[from:], nil)) {
				t.Fatalf("seed %d: after %d of [%d, %d): %d bytes, %v", seed, from, b.First(), b.Count(), len(got), ok)
			}
			if b.Len() == 0 && b.Cap() != 0 {
				t.Fatalf("seed %d: an empty buffer holds %d bytes", seed, b.Cap())
			}
		}
	}
}

func TestSteadyTrafficDoesNotGrowTheBuffer(t *testing.T) {
	var b Buffer
	for range 100_000 {
		b.Append(&wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: 100, Data: make([]byte, 100)})
		b.Trim(10 << 10)
	}
	if b.Cap() > 32<<10 {
		t.Errorf("10 KiB of messages take %d bytes", b.Cap())
	}
}
