package http2

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func encodeFields(fields []hpack.HeaderField) []byte {
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, f := range fields {
		_ = encoder.WriteField(f)
	}
	return block.Bytes()
}

func decodeFields(d *Decoder, block []byte) (fields []hpack.HeaderField, err error) {
	var scratch []byte
	block, err = d.readSizeUpdates(block)
	for err == nil && len(block) > 0 {
		var f field
		if f, block, err = d.readField(block, &scratch); err == nil {
			fields = append(fields, hpack.HeaderField{Name: string(f.name()), Value: string(f.value())})
		}
	}
	return fields, err
}

func isSameField(a, b hpack.HeaderField) bool {
	return http1.EqualFold([]byte(a.Name), b.Name) && a.Value == b.Value
}

// randomText returns base64 or arbitrary bytes, whose Huffman codes are long.
func randomText(r *rand.Rand, length int, binary bool) string {
	b := make([]byte, length)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	if binary {
		return string(b)
	}
	return base64.RawURLEncoding.EncodeToString(b)[:length]
}

func TestDecoderFollowsAnEncoderThroughEvictions(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		pool := make([]hpack.HeaderField, 60)
		for i := range pool {
			name := []string{"cookie", ":path", "accept", "", "X", fmt.Sprint("x-", i/4)}[r.IntN(6)]
			pool[i] = hpack.HeaderField{Name: name, Value: randomText(r, r.IntN(1<<r.IntN(14)), i%5 == 0), Sensitive: i%7 == 0}
		}
		var d Decoder
		var block bytes.Buffer
		encoder := hpack.NewEncoder(&block)
		for range 200 {
			for block.Reset(); r.IntN(20) == 0; {
				encoder.SetMaxDynamicTableSize(r.Uint32N(2 * maxTableSize))
			}
			want := make([]hpack.HeaderField, 1+r.IntN(20))
			for i := range want {
				want[i] = pool[r.IntN(len(pool))]
				_ = encoder.WriteField(want[i])
			}
			if got, err := decodeFields(&d, block.Bytes()); err != nil || !slices.EqualFunc(got, want, isSameField) {
				t.Fatalf("seed %d: got %v and %v, want %v", seed, got, err, want)
			}
		}
		if size := cap(d.table.lines); size > 2*maxTableSize {
			t.Errorf("seed %d: the table holds %d bytes", seed, size)
		}
	}
}

func TestDecoderRejectsInvalidBlocks(t *testing.T) {
	for name, block := range map[string]string{
		"index 0":               "\x80",
		"index past the table":  "\xbe",
		"name past the table":   "\x7e\x00",
		"evicted entry":         "\x20\x40\x01a\x01b\xbe",
		"table above the limit": "\x3f\xe2\x1f",
		"late size update":      "\x82\x20",
		"missing value":         "\x41",
		"truncated value":       "\x41\x02a",
		"integer overflow":      "\x41\x7f\xff\xff\xff\xff\xff\xff\xff\xff\x7f",
		"padding of zeros":      "\x41\x81\x00",
		"padding of a byte":     "\x41\x82\x07\xff",
		"end-of-string code":    "\x41\x84\xff\xff\xff\xff",
	} {
		if fields, err := decodeFields(new(Decoder), []byte(block)); err == nil {
			t.Errorf("%s: got %v", name, fields)
		}
	}
}

func TestIndexedFieldStaysInvalid(t *testing.T) {
	for _, literal := range []string{"\x40\x01a\x03b\nc", "\x40\x01A\x01b", "\x40\x07upgrade\x01b"} {
		var d Decoder
		var r Request
		for _, f := range []string{literal, "\xbe"} {
			r.Begin(4096)
			if err := d.Decode(&r, []byte("\x82\x87\x84"+f)); err != nil || r.End(true) == nil {
				t.Errorf("%q as %q: got %q and %v", literal, f, r.Text, err)
			}
		}
	}
}

func TestDecoderAllocatesNothing(t *testing.T) {
	fields := []hpack.HeaderField{{Name: ":method", Value: "POST"}, {Name: ":scheme", Value: "https"}, {Name: ":path", Value: "/a"}, {Name: "content-length", Value: "0"}}
	for i := range uint64(12) {
		fields = append(fields, hpack.HeaderField{Name: "cookie", Value: randomText(rand.New(rand.NewPCG(i, 0)), 400, false)})
	}
	var d Decoder
	var r Request
	block := encodeFields(fields)
	allocs := testkit.AllocsPerRun(100, func() {
		if r.Begin(1 << 16); d.Decode(&r, block) != nil || r.End(true) != nil {
			t.Fatal("the request was rejected")
		}
	})
	if allocs >= 1 {
		t.Errorf("%v allocations for a request", allocs)
	}
}

func FuzzHuffman(f *testing.F) {
	r := rand.New(rand.NewPCG(1, 0))
	for length := range 20 {
		f.Add([]byte(randomText(r, length, false) + randomText(r, length%3*200, true)))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, src := range [][]byte{text, hpack.AppendHuffmanString(nil, string(text))} {
			want, err := hpack.HuffmanDecodeToString(src)
			if got, ok := huffman().appendDecoded([]byte("a"), src); ok != (err == nil) || ok && string(got) != "a"+want {
				t.Errorf("%x: got %q and %v, want %q and %v", src, got, ok, want, err)
			}
		}
	})
}

// FuzzDecoder compares with x/net, which differs in where it allows size updates.
func FuzzDecoder(f *testing.F) {
	f.Add(encodeFields([]hpack.HeaderField{{Name: ":path", Value: "/index"}, {Name: "x-a", Value: "b"}}), []byte("\x3f\x20\xbe\x7e\x01c\xbe"))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var d Decoder
		reference := hpack.NewDecoder(maxTableSize, nil)
		for _, block := range [][]byte{first, second, first} {
			got, err := decodeFields(&d, block)
			want, wantErr := reference.DecodeFull(block)
			if err != nil && wantErr != nil || bytes.Contains(fmt.Append(nil, err, wantErr), []byte("table size")) {
				return
			}
			if err != nil || wantErr != nil || !slices.EqualFunc(got, want, isSameField) {
				t.Fatalf("%x: got %v and %v, want %v and %v", block, got, err, want, wantErr)
			}
		}
	})
}

func BenchmarkHuffman(b *testing.B) {
	src := hpack.AppendHuffmanString(nil, randomText(rand.New(rand.NewPCG(1, 0)), 4000, false))
	out := make([]byte, 0, 8000)
	b.Run("kzfast", func(b *testing.B) {
		for b.Loop() {
			huffman().appendDecoded(out, src)
		}
	})
	b.Run("x-net", func(b *testing.B) {
		for b.Loop() {
			_, _ = hpack.HuffmanDecodeToString(src)
		}
	})
}
