package wsproto

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestCursorFindsCloseCode(t *testing.T) {
	for _, c := range []struct {
		frame []byte
		want  Code
	}{
		{AppendClose(nil, 1011, []byte("broken")), 1011},
		{AppendClose(nil, 4000, nil), 4000},
		{AppendFrame(nil, OpClose, nil), CodeNoStatus},
		{AppendMaskedClose(nil, 1011, nil, [4]byte{1, 2, 3, 4}), 0},
		{AppendFrame(nil, OpClose, make([]byte, 300)), 0},
		{AppendFrame(nil, OpBinary, []byte{3, 243}), 0},
	} {
		stream := append(AppendFrame(nil, OpText, make([]byte, 200)), c.frame...)
		for size := 1; size <= len(stream); size++ {
			var cursor Cursor
			for p := range slices.Chunk(stream, size) {
				if early := cursor.CloseCode(); early != 0 {
					t.Fatalf("% x in pieces of %d bytes: code %d before the end", c.frame, size, early)
				}
				cursor.Skip(p)
			}
			if got := cursor.CloseCode(); got != c.want {
				t.Fatalf("% x in pieces of %d bytes: code %d, want %d", c.frame, size, got, c.want)
			}
		}
	}
}

// The cursor is at a boundary exactly where a frame ends, however the stream is cut, and also when it is replaced by its
// snapshot at each cut.
func TestCursorFindsFrameBoundaries(t *testing.T) {
	var stream []byte
	ends := map[int]bool{0: true}
	for _, n := range []int{0, 1, 125, 126, 65535, 65536, 0, 2} {
		payload := bytes.Repeat([]byte{0x88}, n) // looks like Close frames
		stream = AppendFrame(stream, OpBinary, payload)
		ends[len(stream)] = true
		stream = AppendMaskedFrame(stream, OpText, payload, [4]byte{1, 2, 3, 4})
		ends[len(stream)] = true
	}
	closeAt := len(stream)
	stream = AppendClose(stream, CodeGoingAway, nil)
	ends[len(stream)] = true
	for seed, most := range []int{1, 3, 11, 200, 100_000} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		var c Cursor
		for at := 0; at < len(stream); {
			p := stream[at:min(at+1+random.IntN(most), len(stream))]
			at += c.SkipFrame(p)
			if c.AtBoundary() != ends[at] || c.SawClose() != (at >= closeAt+2) {
				t.Fatalf("pieces of up to %d bytes, offset %d: boundary %v, Close frame %v", most, at, c.AtBoundary(), c.SawClose())
			}
			snapshot := c.Append(nil)
			c = Cursor{}
			if rest, ok := c.Restore(snapshot); !ok || len(rest) > 0 {
				t.Fatalf("snapshot % x: %v, % x left", snapshot, ok, rest)
			}
		}
	}
}

func TestCursorCountsMessages(t *testing.T) {
	stream := append(AppendHeader(nil, OpText, false, false, 1), 'a')
	stream = AppendFrame(stream, OpPing, nil)
	stream = AppendFrame(stream, OpContinuation, []byte("b"))
	stream = AppendMaskedFrame(stream, OpBinary, nil, [4]byte{})
	stream = AppendClose(stream, CodeNormal, nil)
	var skipping, limited Cursor
	skipping.Skip(stream)
	limited.SkipMessages(stream, len(stream))
	if skipping.Messages() != 2 || limited.Messages() != 2 {
		t.Errorf("%d and %d messages, want 2", skipping.Messages(), limited.Messages())
	}
}

// Any bytes leave the cursor in the same state, whether they come at once or one by one, and no snapshot breaks it.
func FuzzCursor(f *testing.F) {
	f.Add([]byte("\x82\x7e\x00\x02ab\x88\x00"))
	f.Add([]byte("\x82\xff\xff\xff\xff\xff\xff\xff\xff\xffabcd"))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x00\x00\x00\x05\x82\x01abcdefghijklmn"))
	f.Fuzz(func(t *testing.T, p []byte) {
		var whole, bytewise, restored Cursor
		whole.Skip(p)
		for i := range p {
			bytewise.Skip(p[i : i+1])
		}
		if !bytes.Equal(whole.Append(nil), bytewise.Append(nil)) {
			t.Errorf("at once %+v, byte by byte %+v", whole, bytewise)
		}
		if rest, ok := restored.Restore(p); ok {
			restored.Skip(rest)
		}
	})
}

// A cursor that is taken from a decoder at any position stops where the next message begins.
func TestSkipMessagesFromEveryPositionOfADecoder(t *testing.T) {
	var stream []byte
	var starts []int
	for _, f := range []struct {
		op   Opcode
		size int
		more bool
	}{{OpBinary, 0, false}, {OpPing, 3, false}, {OpBinary, 126, true}, {OpPong, 0, false}, {OpContinuation, 5, false}, {OpBinary, 125, false}, {OpText, 1, false}} {
		at := len(stream)
		stream = AppendMaskedFrame(stream, f.op, make([]byte, f.size), [4]byte{1, 2, 3, 4})
		if f.more {
			stream[at] &^= bitFin
		}
		if f.op == OpBinary || f.op == OpText {
			starts = append(starts, at)
		}
	}
	for cut := range len(stream) {
		var d Decoder
		for p := append([]byte(nil), stream[:cut]...); len(p) > 0; {
			n, _, err := d.Next(p, new(Limits), new(Frame))
			if err != nil {
				t.Fatal(err)
			}
			p = p[n:]
		}
		for len(starts) > 0 && starts[0] < cut {
			starts = starts[1:]
		}
		for most, end := range append(starts, len(stream)) {
			c := d.Cursor()
			if n, messages := c.SkipMessages(stream[cut:], most); cut+n != end || messages != most {
				t.Fatalf("from %d, at most %d: stops at %d after %d messages, want %d", cut, most, cut+n, messages, end)
			}
		}
	}
}
