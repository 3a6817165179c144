package firstclose

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// follow passes stream to a new Reader as a forwarder does, in reads whose sizes come from size. It returns how often
// the reader has reported the first Close frame.
func follow(stream []byte, size func() int) (r Reader, firsts int) {
	var cursor wsproto.Cursor
	for len(stream) > 0 {
		p := bytes.Clone(stream[:min(size(), len(stream))])
		before := cursor
		cursor.Skip(p)
		if cursor.SawClose() && r.Read(session.Client, before, p) {
			firsts++
		}
		if !bytes.HasPrefix(stream, p) {
			panic("the reader has modified the forwarded bytes")
		}
		stream = stream[len(p):]
		clear(p) // The loop reuses its buffer.
	}
	return r, firsts
}

func TestStatusIsThatOfTheFirstCloseFrameHoweverReadsAreSplit(t *testing.T) {
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		isMasked := seed%2 == 0
		var stream []byte
		add := func(op wsproto.Opcode, payload []byte) {
			if isMasked {
				stream = wsproto.AppendMaskedFrame(stream, op, payload, [4]byte(binary.BigEndian.AppendUint32(nil, random.Uint32())))
			} else {
				stream = wsproto.AppendFrame(stream, op, payload)
			}
		}
		decoy := wsproto.AppendClose(nil, 4444, []byte("decoy"))
		sizes := []int{0, 1, 13, 14, 15, 100} // in decoys of 9 bytes
		if seed%50 < 2 {
			sizes = []int{7281, 7282} // The length needs 16 and 64 bits.
		}
		for range random.N(4) {
			add(wsproto.OpBinary, bytes.Repeat(decoy, sizes[random.N(len(sizes))]))
			add(wsproto.OpPing, decoy[:random.N(len(decoy))])
		}
		wantCode, payload := wsproto.CodeNoStatus, []byte(nil)
		reason := make([]byte, []int{0, 0, 1, 20, 122, 123}[random.N(6)])
		for i := range reason {
			reason[i] = byte(random.Uint32())
		}
		if len(reason) > 0 || random.N(2) == 0 {
			wantCode = wsproto.Code(1000 + random.N(4000))
			payload = append(binary.BigEndian.AppendUint16(nil, uint16(wantCode)), reason...)
		}
		add(wsproto.OpClose, payload)
		end := len(stream)
		add(wsproto.OpClose, decoy[2:])

		largest := []int{1, 3, 200, 1 << 20}[random.N(4)]
		size := func() int { return 1 + random.N(largest) }
		r, firsts := follow(stream, size)
		if code, got := r.Status(); code != wantCode || got != string(reason) || firsts != 1 {
			t.Fatalf("seed %d: got %d %q, reported %d times; want %d %q", seed, code, got, firsts, wantCode, reason)
		}
		r, _ = follow(stream[:end-1], size)
		if code, got := r.Status(); code != 0 && code != wsproto.CodeAbnormal || got != "" {
			t.Fatalf("seed %d: got %d %q from an incomplete frame", seed, code, got)
		}
	}
}

var malformedFrames = [][]byte{
	{0x88, 1, 3},
	{0x88, 0x81, 1, 2, 3, 4, 3},
	append([]byte{0x88, 126, 0, 126}, bytes.Repeat([]byte{15}, 126)...),
	append([]byte{0x88, 126, 1, 2}, bytes.Repeat([]byte{15}, 258)...),
	{0x88, 0x80 | 126, 0, 2, 1, 2, 3, 4, 15, 15},
	append([]byte{0x88, 127, 0x7f, 0, 0, 0, 0, 0, 0, 2}, bytes.Repeat([]byte{15}, 1000)...),
}

func TestMalformedCloseFrameHasAnUnknownStatus(t *testing.T) {
	for _, stream := range malformedFrames {
		r, _ := follow(stream, func() int { return 1 })
		if code, reason := r.Status(); code != 0 || reason != "" || r.first.body != nil {
			t.Errorf("%.12x: got %d %q, with %d bytes retained", stream, code, reason, len(r.first.body))
		}
	}
}

func FuzzSplitReadsDoNotChangeTheStatus(f *testing.F) {
	for _, stream := range malformedFrames {
		f.Add(stream, uint8(2))
	}
	f.Add(wsproto.AppendMaskedClose([]byte{0x81, 1, 'x'}, 4008, []byte("quota"), [4]byte{1, 2, 3, 4}), uint8(0))
	f.Fuzz(func(t *testing.T, stream []byte, size uint8) {
		whole, _ := follow(stream, func() int { return len(stream) })
		split, _ := follow(stream, func() int { return 1 + int(size) })
		wantCode, wantReason := whole.Status()
		if code, reason := split.Status(); code != wantCode || reason != wantReason || len(reason) > maxPayload-2 {
			t.Errorf("got %d %q in parts, and %d %q in one read", code, reason, wantCode, wantReason)
		}
	})
}
