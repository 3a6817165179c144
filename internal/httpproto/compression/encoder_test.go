package compression

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// sample returns n bytes of words, runs, short periods and noise. Runs and periods tempt zstd to use repeat offsets.
func sample(random *rand.Rand, n int) (b []byte) {
	for len(b) < n {
		switch random.IntN(4) {
		case 0:
			b = append(b, bytes.Repeat([]byte("abcdefgh"[:1+random.IntN(8)]), random.IntN(200))...)
		case 1:
			for range random.IntN(100) {
				b = append(b, byte(random.Uint32()))
			}
		default:
			b = fmt.Appendf(b, `{"id":%d,"name":"user %d"}`+"\n", random.IntN(1000), random.IntN(10))
		}
	}
	return b[:n]
}

// decode returns what can be read of one gzip member, or of a zstd stream.
func decode(c Coding, body []byte) ([]byte, error) {
	if c == Gzip {
		r, err := gzip.NewReader(bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		r.Multistream(false)
		return io.ReadAll(r)
	}
	r := must(zstd.NewReader(bytes.NewReader(body), zstd.WithDecoderConcurrency(1)))
	defer r.Close()
	return io.ReadAll(r)
}

// encodeInPieces has e compress pieces of all sizes.
func encodeInPieces(e *Encoder, s *Stream, seed uint64) (content, body []byte) {
	random := rand.New(rand.NewPCG(seed, 0))
	var h History
	for range random.IntN(12) {
		piece := sample(random, random.IntN(1<<random.IntN(19)))
		content, body = append(content, piece...), e.AppendNext(body, s, &h, piece)
		e.Append(nil, &Stream{Coding: s.Coding}, []byte("a secret of another response, which shares the encoder"))
	}
	return content, body
}

func TestPiecesFormOneStream(t *testing.T) {
	var e Encoder
	for _, c := range []Coding{Gzip, Zstd} {
		for seed := range uint64(100) {
			s := Stream{Coding: c}
			content, body := encodeInPieces(&e, &s, seed)
			if got, err := decode(c, body); !bytes.Equal(got, content) || err == nil && len(content) > 0 {
				t.Fatalf("%v, seed %d, before the end: %d of %d bytes and %v, want all and an error", c, seed, len(got), len(content), err)
			}
			body = s.AppendEnd(body)
			if got, err := decode(c, body); !bytes.Equal(got, content) || err != nil {
				t.Fatalf("%v, seed %d: %d of %d bytes, %v", c, seed, len(got), len(content), err)
			}
			if frames := bytes.Count(body, []byte(zstdHeader[:4])); c == Zstd && frames != 1 {
				t.Fatalf("seed %d: %d frames", seed, frames)
			}
		}
	}
}

func TestHistoryIsPrivateAndMayBeDropped(t *testing.T) {
	var shared, private Encoder
	var histories [3]History
	var content, body, alone []byte
	streams := [3]Stream{{Coding: Gzip}, {Coding: Gzip}, {Coding: Gzip}}
	random := rand.New(rand.NewPCG(1, 0))
	for i := range 1000 {
		if i%97 == 0 { // as by an upgrade
			clear(histories[:])
		}
		piece := sample(random, random.IntN(1<<random.IntN(12)))
		content = append(content, piece...)
		shared.AppendNext(nil, &streams[0], &histories[0], piece) // another response guesses the piece
		body = shared.AppendNext(body, &streams[1], &histories[1], piece)
		alone = private.AppendNext(alone, &streams[2], &histories[2], piece)
		if n := cap(histories[1].recent); n > historyBytes {
			t.Fatalf("the history takes %d bytes", n)
		}
	}
	if !bytes.Equal(body, alone) {
		t.Error("the body depends on another response")
	}
	if got, err := decode(Gzip, streams[1].AppendEnd(body)); err != nil || !bytes.Equal(got, content) {
		t.Errorf("%d of %d bytes, %v", len(got), len(content), err)
	}
}

func TestReferenceDecodersReadTheStreams(t *testing.T) {
	for _, c := range []Coding{Gzip, Zstd} {
		t.Run(c.String(), func(t *testing.T) {
			if _, err := exec.LookPath(c.String()); err != nil {
				t.Skipf("%v is not installed", c)
			}
			var e Encoder
			var contents, bodies []byte
			for seed := range uint64(50) {
				s := Stream{Coding: c}
				content, body := encodeInPieces(&e, &s, seed)
				contents, bodies = append(contents, content...), append(bodies, s.AppendEnd(body)...)
			}
			decoder := exec.CommandContext(t.Context(), c.String(), "-d")
			decoder.Stdin = bytes.NewReader(bodies)
			if got, err := decoder.Output(); err != nil || !bytes.Equal(got, contents) {
				t.Errorf("%d of %d bytes, %v", len(got), len(contents), err)
			}
		})
	}
}

func FuzzPieces(f *testing.F) {
	f.Add([]byte("aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"), []byte("abcdabcdabcdabcdabcdabcdabcdabcdabcdabcd"))
	var e Encoder
	f.Fuzz(func(t *testing.T, first, second []byte) {
		for _, c := range []Coding{Gzip, Zstd} {
			s := Stream{Coding: c}
			got, err := decode(c, s.AppendEnd(e.Append(e.Append(nil, &s, first), &s, second)))
			if err != nil || string(got) != string(first)+string(second) {
				t.Errorf("%v: got %q, %v", c, got, err)
			}
		}
	})
}

func BenchmarkPage(b *testing.B) {
	page := sample(rand.New(rand.NewPCG(1, 0)), 50e3)
	for _, c := range []Coding{Gzip, Zstd} {
		b.Run(c.String(), func(b *testing.B) {
			var e Encoder
			var out []byte
			b.SetBytes(int64(len(page)))
			b.ReportAllocs()
			for b.Loop() {
				out = e.Append(out[:0], &Stream{Coding: c}, page)
			}
			b.ReportMetric(float64(len(out)), "bytes/page")
		})
	}
}
