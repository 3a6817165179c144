package wsproto

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/klauspost/compress/flate"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// packed is a message as some compressor at that level writes it.
func packed(t testing.TB, level int, text []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w, err := flate.NewWriter(&b, level)
	if err != nil {
		t.Fatal(err)
	}
	for len(text) > 0 { // in several blocks
		n := min(len(text), 40_000)
		if _, err := w.Write(text[:n]); err != nil {
			t.Fatal(err)
		}
		text = text[n:]
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	return bytes.TrimSuffix(b.Bytes(), []byte(flushTail))
}

func ascii(b []byte) bool { return bytes.IndexFunc(b, func(r rune) bool { return r >= 0x80 }) < 0 }

// measured checks what Measure says of a message against Inflate, and returns whether it knew.
func measured(t *testing.T, src []byte, limit int64) bool {
	t.Helper()
	plain, ok := Measure(src, limit)
	if !ok {
		return false
	}
	out, err := Inflate(nil, src, limit)
	if err != nil || plain != ascii(out) {
		t.Fatalf("measured as fine, ASCII %v; it inflates to %d bytes, %v", plain, len(out), err)
	}
	return true
}

func TestMeasure(t *testing.T) {
	testkit.Slow(t)
	r, rounds := rand.New(rand.NewPCG(1, 2)), 20
	noise := make([]byte, 70_000)
	for i := range noise {
		noise[i] = byte(r.Uint32()) >> 1
	}
	texts := map[string][]byte{
		"empty": nil, "letter": []byte("a"), "word": []byte("hello"), "one letter": bytes.Repeat([]byte("a"), 100_000), "noise": noise, "Cyrillic": []byte(strings.Repeat("Привет, ", 50)),
	}
	var b []byte
	for i := range 3000 {
		b = fmt.Appendf(b, `{"id":%d,"name":"customer %d","balance":%d.50},`, i, i*7919%1000, i*104729%100000)
	}
	texts["JSON"] = b
	for name, text := range texts {
		for level := flate.HuffmanOnly; level <= flate.BestCompression; level++ {
			src := packed(t, level, text)
			if !measured(t, src, 1<<20) {
				t.Errorf("%s at level %d: not measured", name, level)
			}
			if n := int64(len(text)); n > 1 {
				if _, ok := Measure(src, n); !ok {
					t.Errorf("%s at level %d: %d bytes are said to be more", name, level, n)
				}
				if _, ok := Measure(src, n-1); ok {
					t.Errorf("%s at level %d: %d bytes are said to be no more than %d", name, level, n, n-1)
				}
			}
			for range rounds { // whatever is broken is at most taken for fine where it is
				if len(src) == 0 {
					break
				}
				broken := bytes.Clone(src)
				broken[r.IntN(len(broken))] ^= 1 << r.IntN(8)
				measured(t, broken[:len(broken)-r.IntN(2)], 1<<20)
			}
		}
	}
}

func FuzzMeasure(f *testing.F) {
	for _, text := range []string{"", "hello", strings.Repeat("abc", 99), "Привет"} {
		for level := flate.HuffmanOnly; level <= flate.BestCompression; level++ {
			f.Add(packed(f, level, []byte(text)))
		}
	}
	f.Fuzz(func(t *testing.T, src []byte) { measured(t, src, 1<<20) })
}

// Each message is another one, which no processor foresees.
func BenchmarkMeasure(b *testing.B) {
	messages := make([][]byte, 64)
	for k := range messages {
		var text []byte
		for i := k * 1000; len(text) < 10_000; i++ {
			text = fmt.Appendf(text, `{"id":%d,"name":"customer %d","open":true,"balance":%d.50},`, i, i*7919%1000, i*104729%100000)
		}
		messages[k] = packed(b, flate.DefaultCompression, text)
	}
	b.Run("measure", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			if ascii, ok := Measure(messages[i%len(messages)], 1<<20); !ascii || !ok {
				b.Fatal()
			}
		}
	})
	b.Run("inflate", func(b *testing.B) {
		var out []byte
		for i := 0; b.Loop(); i++ {
			out, _ = Inflate(out[:0], messages[i%len(messages)], 1<<20)
		}
	})
}
