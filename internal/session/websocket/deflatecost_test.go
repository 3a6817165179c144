package websocket

import (
	"bytes"
	"math"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/cost"
	"github.com/kzfast/kzfast/wsproto"
)

// A bitWriter writes a deflate stream (RFC 1951 §3.1.1).
type bitWriter struct {
	bytes []byte
	count int // of bits
}

// put writes pairs of a value and its number of bits.
func (w *bitWriter) put(pairs ...int) {
	for pair := range slices.Chunk(pairs, 2) {
		for i := range pair[1] {
			if w.count%8 == 0 {
				w.bytes = append(w.bytes, 0)
			}
			w.bytes[w.count/8] |= byte(pair[0]>>i&1) << (w.count % 8)
			w.count++
		}
	}
}

// eightBlocks returns eight blocks alike, which end at a byte and so can be repeated.
func eightBlocks(block ...int) []byte {
	var w bitWriter
	for range 8 {
		w.put(block...)
	}
	return w.bytes
}

// Blocks without content.
var (
	storedBlock = []byte{0, 0, 0, 0xFF, 0xFF}
	fixedBlocks = eightBlocks(0, 1, 1, 2, 0, 7)
	// tableBlocks have Huffman tables of their own, in 90 bits each.
	tableBlocks = eightBlocks(
		0, 1, 2, 2, 0, 5, 0, 5, 14, 4, // 257 literals, one distance, and 18 lengths of the code for their lengths,
		0, 6, 1, 3, 0, 21, 0, 21, 1, 3, // in which a run of zeros and the length 1 take a bit
		1, 1, 127, 7, 1, 1, 107, 7, 0, 1, 0, 1, // 138 and 118 zeros; the end of the block and the distance take a bit
		0, 1, // the end of the block
	)
)

// padded returns a compressed message that has size bytes of empty blocks before its content.
func padded(blocks []byte, size int, content []byte) []byte {
	return wsproto.Deflate(fill(blocks, size), content)
}

func compressedFrame(payload []byte) []byte {
	return fragments(wsproto.OpBinary, true, payload, math.MaxInt, nil)
}

// A counter is a service that counts what it is given.
type counter struct {
	session.Terminal
	echoService
	bytes, largest, messages int
}

func (c *counter) Open(session.Channel, *session.Request) session.Receiver { return c }

func (c *counter) Frame(_ session.Channel, f *wsproto.Frame) {
	c.bytes, c.largest = c.bytes+len(f.Data), max(c.largest, len(f.Data))
	if f.Last() {
		c.messages++
	}
}

func newDeflateRig(service session.Service, maxMessage int64, passes bool) *costRig {
	g := newCostRig(costRoute(service, maxMessage), &session.Upgrade{Request: session.Request{Deflate: true}})
	g.ws.extra.deflate.passes = passes
	return g
}

// compressedRun returns compressed messages alike, and a bound on the size of the content of each.
func compressedRun(r *cost.Recipe) (wire []byte, count, content int) {
	var payload []byte
	for i := r.Intn(3); i >= 0; i-- {
		switch choice := r.Intn(16); {
		case choice < 6:
			payload = append(payload, fill([][]byte{storedBlock, fixedBlocks, tableBlocks}[choice%3], r.Count(100<<10))...)
		case choice < 15:
			text := r.Text(r.Count(1<<20), "a", "é", smallMessage)
			payload, content = wsproto.DeflatePart(payload, text), content+len(text)
		default: // the end of a stream, or something else
			text := r.Text(16, "\x03\x00", "\x01\x00\x00\xff\xff")
			payload, content = append(payload, text...), content+1032*len(text)
		}
	}
	op := []wsproto.Opcode{wsproto.OpText, wsproto.OpBinary}[r.Intn(2)]
	size := []int{math.MaxInt, minFragment + r.Count(maxHeld)}[r.Intn(2)]
	message := fragments(op, true, append(payload, 0), size, nil)
	count = min(r.Count(128<<10/len(message)), 1+(4<<20)/(1+content))
	return bytes.Repeat(message, count), count, content
}

// FuzzCostDeflate checks that the work for compressed messages is linear in their size plus that of their content, and
// that no turn of the loop does more than its share. flate's own steps are not counted; its memory is.
func FuzzCostDeflate(f *testing.F) {
	// Inflating is charged by the byte of content, and the tables of a block by the byte of input, if the message is measured.
	limit := cost.Limit{Fixed: cost.Usage{Steps: 2000, Bytes: 512 << 10}, PerByte: cost.Usage{Steps: 1, Bytes: 12}}
	const stepsPerRead, stepsPerInputByte, stepsPerMeasuredByte = 60, 12, 140
	cost.Seed(f, 120)
	f.Fuzz(func(t *testing.T, data []byte) {
		r, service := cost.NewRecipe(data), new(counter)
		maxMessage, passes := []int{wsproto.DefaultMaxMessage, 32 << 20}[r.Intn(2)], r.Bool()
		g := newDeflateRig(service, int64(maxMessage), passes)
		var wire []byte
		content := 0
		for i := r.Intn(2); i >= 0; i-- {
			run, count, size := compressedRun(r)
			wire, content = append(wire, run...), content+count*min(size, maxMessage)
		}
		reads, mostInTurn, pieces := 0, 0, r.Split(wire)
		used := cost.Measure(func() {
			for piece := range pieces {
				for read := range slices.Chunk(piece, readSize) {
					reads++
					before := service.bytes
					g.Handler.Data(read)
					for more := true; more; more = g.loop.Turn() {
						mostInTurn, before = max(mostInTurn, service.bytes-before), service.bytes
					}
				}
			}
			g.Handler.Closed(nil)
		})
		used.Steps -= int64(stepsPerRead*reads + stepsPerInputByte*len(wire))
		if passes {
			used.Steps -= int64(stepsPerMeasuredByte * len(wire))
		}
		limit.Verify(t, len(wire)+content, used)
		g.verifyLogged(t)
		if most := maxInflatedPerRead + 2*service.largest + readSize; mostInTurn > most {
			t.Errorf("one turn delivered %d bytes, limit %d", mostInTurn, most)
		}
		if g.Paused && !g.Closed {
			t.Error("the client is not read any more")
		}
	})
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkCostDeflate reports the CPU time of the longest turn of the loop for the worst inputs, at the largest default
// message size. Compression has no ratio to keep: it is bounded by that time.
func BenchmarkCostDeflate(b *testing.B) {
	const maxMessage = 32 << 20
	zeros := func(n int) []byte { return wsproto.Deflate(nil, make([]byte, n)) }
	for _, tt := range []struct {
		name   string
		wire   []byte
		passes bool
	}{
		{"ordinary", fill(compressedFrame(wsproto.Deflate(nil, bytes.Repeat([]byte(smallMessage), 10))), readSize), false},
		{"empty messages", fill(compressedFrame([]byte{0}), readSize), false},
		{"tables in short messages", fill(compressedFrame(padded(tableBlocks, 1000, nil)), readSize), false},
		{"tables in a long message", compressedFrame(padded(tableBlocks, 2<<20, nil)), false},
		{"tables that pass through", compressedFrame(padded(tableBlocks, 2<<20, nil)), true},
		{"messages of 1 MiB", fill(compressedFrame(zeros(1<<20)), readSize), false},
		{"message of 32 MiB", compressedFrame(append(fill(storedBlock, 128<<10), zeros(maxMessage)...)), false},
	} {
		b.Run(tt.name, func(b *testing.B) {
			best := time.Duration(math.MaxInt64) // the collector can only add to a time
			for b.Loop() {
				g, longest := newDeflateRig(new(echoService), maxMessage, tt.passes), time.Duration(0)
				for read := range slices.Chunk(slices.Clone(tt.wire), readSize) {
					start := cpuTime(b)
					g.Handler.Data(read)
					for more := true; more; more = g.loop.Turn() {
						now := cpuTime(b)
						longest, start = max(longest, now-start), now
					}
				}
				if best = min(best, longest); g.Closed {
					b.Fatal("the client was closed")
				}
				g.Handler.Closed(nil)
			}
			b.ReportMetric(best.Seconds()*1000, "ms/turn")
		})
	}
}
