package wsproto

import (
	"bytes"
	"errors"
	"fmt"
	"io"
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

// measuredCode returns the close code with which Measure refuses a message, or 0.
func measuredCode(src []byte, limit int64) Code {
	if err, ok := errors.AsType[*CloseError](Measure(src, limit, nil)); ok {
		return err.Code
	}
	return 0
}

// measured reports whether Measure accepts a message. The inflater of a receiver with a full window must then accept it
// too, with the same size.
func measured(t *testing.T, src []byte, limit int64) bool {
	t.Helper()
	if measuredCode(src, limit) != 0 {
		return false
	}
	var n int64
	for rest := bytes.NewReader(append(bytes.Clone(src), inflateTail...)); rest.Len() > len(inflateTail); {
		size, err := io.Copy(io.Discard, flate.NewReaderDict(rest, make([]byte, 32<<10)))
		if n += size; err != nil {
			t.Fatalf("measured as fine; after %d bytes: %v", n, err)
		}
	}
	if n > 1 && (measuredCode(src, n) != 0 || measuredCode(src, n-1) != CodeTooBig) {
		t.Fatalf("measured as something else than its %d bytes", n)
	}
	return true
}

func TestMeasureWithContext(t *testing.T) {
	text := noise(20_000)
	var b bytes.Buffer
	w := testkit.Must(flate.NewWriter(&b, flate.BestCompression))
	for range 2 {
		b.Reset()
		w.Write(text)
		w.Flush()
	}
	repeat := bytes.TrimSuffix(b.Bytes(), []byte(flushTail))
	for limit, want := range map[int64]Code{20_000: 0, 19_999: CodeTooBig} {
		if got := measuredCode(repeat, limit); got != want {
			t.Errorf("limit %d: got %d for %d bytes, want %d", limit, got, len(repeat), want)
		}
	}
}

func TestMeasureNeedsWholeBlocks(t *testing.T) {
	const hello, finalHello = "\xf2\x48\xcd\xc9\xc9\x07\x00", "\xf3\x48\xcd\xc9\xc9\x07\x00"
	for name, tt := range map[string]struct {
		src  string
		want Code
	}{
		"one block":                      {hello, 0},
		"a final block":                  {finalHello + "\x00", 0},
		"a final block without padding":  {finalHello, 0},
		"an empty final block":           {hello + flushTail + "\x01", 0},
		"two streams":                    {finalHello + hello, 0},
		"three streams are too long":     {finalHello + finalHello + hello, CodeTooBig},
		"many streams":                   {strings.Repeat("\x03\x00", maxStreams) + hello, CodeInvalidPayload},
		"ends in a compressed block":     {hello[:4], CodeInvalidPayload},
		"ends in a stored block":         {"\x00\x06\x00\xf9\xffa", CodeInvalidPayload},
		"a stored block covers the tail": {"\x00\x05\x00\xfa\xffa", CodeInvalidPayload},
		"nothing":                        {"", CodeInvalidPayload},
	} {
		limit := int64(10)
		if tt.want == CodeInvalidPayload {
			limit = 1 << 20
		}
		if got := measuredCode([]byte(tt.src), limit); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
	if got := measuredCode(Deflate(nil, make([]byte, 2*inflateFree)), 2*inflateFree); got != 0 {
		t.Errorf("beyond the ratio of Inflate: got %d, want none", got)
	}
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
				if measuredCode(src, n) != 0 {
					t.Errorf("%s at level %d: %d bytes are said to be more", name, level, n)
				}
				if measuredCode(src, n-1) != CodeTooBig {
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
			if err := Measure(messages[i%len(messages)], 1<<20, nil); err != nil {
				b.Fatal(err)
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
