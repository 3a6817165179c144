package h2server

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2/hpack"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/cost"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

const (
	fuzzHeadLimit = 64 << 10  // the default of kz:http.header.max
	fuzzWireLimit = 512 << 10 // bytes that one client sends
)

// A reference to a field of the table is one byte, and takes about 8 steps.
var connectionLimit = cost.Limit{Fixed: cost.Usage{Steps: 50_000, Bytes: 2 << 20}, PerByte: cost.Usage{Steps: 24, Bytes: 16}}

// FuzzCostHTTP2 sends frames of every type, and header blocks with every representation of HPACK. The size of the input
// is what the client sends, plus its header lists up to the limit, plus the responses that it asks for.
func FuzzCostHTTP2(f *testing.F) {
	cost.Seed(f, 500)
	first := newScript(cost.NewRecipe(nil))
	first.step()
	newSink(0).receive(first.wire) // builds the Huffman table, once for the process
	f.Fuzz(func(t *testing.T, data []byte) {
		recipe := cost.NewRecipe(data)
		server := newSink(recipe.Intn(len(sinkResponses)))
		pieceSize := fuzzWireLimit
		if recipe.Intn(8) == 7 {
			pieceSize = recipe.Count(pieceSize)
		}
		s := newScript(recipe)
		for recipe.More() && len(s.wire) < fuzzWireLimit {
			s.step()
		}
		used := cost.Measure(func() {
			for piece := range slices.Chunk(s.wire, pieceSize) {
				server.receive(piece)
			}
			server.conn.Handler.Closed(nil)
		})
		if connectionLimit.Verify(t, len(s.wire)+s.listBytes+server.conn.written, used); t.Failed() {
			t.Logf("in pieces of %d bytes: %s", pieceSize, strings.Join(s.description, "; "))
		}
	})
}

// A script turns a recipe into the bytes of a client.
type script struct {
	*cost.Recipe
	wire        []byte
	listBytes   int    // the sizes of all header lists
	stream      uint32 // of the latest request
	description []string

	encoder *hpack.Encoder // writes to encoded
	encoded bytes.Buffer
	block   []byte   // the header block that is being written
	values  []string // its generated values
	list    int      // the size of its header list
}

func newScript(r *cost.Recipe) *script {
	s := &script{Recipe: r, wire: http2.AppendSettings([]byte(http2.Preface))}
	s.encoder = hpack.NewEncoder(&s.encoded)
	return s
}

func (s *script) describe(format string, args ...any) {
	s.description = append(s.description, fmt.Sprintf(format, args...))
}

// step appends a short series of frames, which it may repeat until the input is full.
func (s *script) step() {
	var series []func()
	for range 1 + s.Intn(2) {
		if s.stream == 0 && len(series) == 0 || s.Bool() {
			series = append(series, s.request())
		} else {
			series = append(series, s.otherFrame())
		}
	}
	rounds := s.Count([]int{1, 1, 250, 30_000}[s.Intn(4)])
	s.describe("these %d times", rounds)
	for i := 0; i < rounds && len(s.wire) < fuzzWireLimit && s.listBytes < 32*fuzzWireLimit; i++ {
		for _, write := range series {
			write()
		}
	}
}

// request returns a function that appends a request, or trailers for the latest one.
func (s *script) request() func() {
	s.block, s.values, s.list = nil, nil, 0
	isTrailers := s.Intn(16) == 15
	if !isTrailers {
		s.field(":method", s.value(8, "GET"))
		s.field(":scheme", s.value(8, "https"))
		s.field(":authority", s.value(2, "example.com"))
		s.field(":path", "/"+s.value(4, ""))
	}
	for range s.Intn(4) {
		s.repeatedField()
	}
	block, list, flags := s.block, min(s.list, fuzzHeadLimit), http2.Flags(s.Intn(2))*http2.EndStream
	frameSize := http2.MinFrame
	if s.Intn(8) == 7 {
		frameSize = s.Count(frameSize)
	}
	return func() {
		if !isTrailers {
			s.stream = (s.stream + 1) | 1
		}
		s.listBytes += list
		h := http2.Header{Type: http2.Headers, Flags: flags, Stream: s.stream}
		for rest := block; h.Flags&http2.EndHeaders == 0; rest = rest[h.Length:] {
			if len(rest) < len(block) {
				h.Type, h.Flags = http2.Continuation, 0
			}
			if h.Length = min(len(rest), frameSize); h.Length == len(rest) {
				h.Flags |= http2.EndHeaders
			}
			s.wire = append(h.Append(s.wire), rest[:h.Length]...)
		}
	}
}

// value returns a generated value once in n times, and otherwise the usual one.
func (s *script) value(n int, usual string) string {
	if s.Intn(n) < n-1 {
		return usual
	}
	if len(s.values) > 0 && s.Bool() {
		earlier := s.values[s.Intn(len(s.values))]
		return s.Pick(earlier, strings.ToUpper(earlier))
	}
	most := []int{4000, 4000, 2000, fuzzHeadLimit}[s.Intn(4)] // to fit HPACK's table once or twice, or not at all
	unit := s.Text(s.Count(64), "a", "z", "-", "0", "~", "\xff")
	s.values = append(s.values, strings.Repeat(string(unit), s.Count(most)/max(len(unit), 1)))
	return s.values[len(s.values)-1]
}

// field appends a field to the block, and returns its encoding.
func (s *script) field(name, value string) []byte {
	if len(value) > 16 {
		s.describe("%.16q with %d bytes", name, len(value))
	}
	return s.encode(hpack.HeaderField{Name: name, Value: value})
}

func (s *script) encode(f hpack.HeaderField) []byte {
	s.encoded.Reset()
	_ = s.encoder.WriteField(f)
	s.block, s.list = append(s.block, s.encoded.Bytes()...), s.list+int(f.Size())
	return s.encoded.Bytes()
}

// repeatedField appends a field, and then references to all of it or to its name.
func (s *script) repeatedField() {
	name := s.value(4, s.Pick("cookie", "host", "te", "content-length", "accept", "x-a", "upgrade", ":path"))
	again := hpack.HeaderField{Name: name, Value: s.value(1+s.Intn(2), s.Pick("", "1", "trailers"))}
	s.field(again.Name, again.Value)
	if s.Intn(3) == 2 {
		again.Value, again.Sensitive = "2", s.Bool()
	}
	unit := s.encode(again)
	n := s.Count((2*fuzzHeadLimit-len(s.block))/len(unit)) - 1
	s.describe("%d references to %.16q with %d bytes", n+1, name, len(again.Value))
	s.block, s.list = append(s.block, bytes.Repeat(unit, n)...), s.list+n*int(again.Size())
}

// otherFrame returns a function that appends a frame which carries no header block.
func (s *script) otherFrame() func() {
	word := func(n int) []byte { return []byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)} }
	h := http2.Header{Type: http2.Type(s.Intn(12))}
	onStream := s.Intn(4) > 0
	var payload []byte
	switch h.Type {
	case http2.Data, http2.Headers, http2.PushPromise, http2.Continuation:
		h.Type, h.Flags, onStream = http2.Data, []http2.Flags{0, 0, http2.Padded, http2.EndStream}[s.Intn(4)], true
		payload = make([]byte, s.Count(http2.MinFrame))
	case http2.Priority:
		payload, onStream = make([]byte, 5), true
	case http2.ResetStream:
		payload, onStream = word(int(http2.Cancel)), true
	case http2.WindowUpdate:
		payload = word(s.Count(http2.MaxWindow))
	case http2.Settings:
		id := []byte{0, byte(1 + s.Intn(6))}
		pair := slices.Concat(id, word(s.Count(1<<20)), id, word(s.Count(1<<20)))
		payload, onStream = bytes.Repeat(pair, s.Count(http2.MinFrame/len(pair))), false
	case http2.Ping, http2.GoAway:
		payload, onStream = make([]byte, 8), false
	}
	h.Length = len(payload)
	s.describe("a frame of type %d with %d bytes", h.Type, h.Length)
	return func() {
		if onStream {
			h.Stream = s.stream
		}
		s.wire = append(h.Append(s.wire), payload...)
	}
}

// sinkResponses are what the handlers of a sink do with a request: wait, stop reading, respond, or begin a download.
var sinkResponses = []func(*Stream){
	func(*Stream) {},
	(*Stream).Pause,
	func(s *Stream) { s.Write(noContent); s.Close() },
	func(s *Stream) { s.Write(download) },
}

var (
	noContent = []byte("HTTP/1.1 204 No Content\r\n\r\n")
	download  = []byte("HTTP/1.1 200 OK\r\n\r\n" + strings.Repeat("x", 1000))
)

// A sink is a connection whose transport and handlers keep nothing, so that all cost is the server's.
type sink struct {
	loop *looptest.Loop[session.Transport]
	conn *countingConn
}

type countingConn struct {
	looptest.Conn
	written int
}

func (c *countingConn) Write(p []byte) { c.written += len(p) }

func newSink(response int) sink {
	k := sink{&looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}, new(countingConn)}
	k.conn.Handler = NewWorker(k.loop).Open(k.conn, &Options{
		MaxHeadBytes: fuzzHeadLimit, IdleTimeout: time.Minute, SendTimeout: time.Minute, OnError: func(session.Transport, error) {},
		Open: func(s *Stream) session.Handler { return &sinkHandler{s, sinkResponses[response]} },
	})
	return k
}

func (k sink) receive(p []byte) {
	k.conn.Handler.Data(p)
	k.loop.Settle()
}

type sinkHandler struct {
	s       *Stream
	respond func(*Stream) // nil once the head has come
}

func (h *sinkHandler) Data([]byte) {
	if respond := h.respond; respond != nil {
		h.respond = nil
		respond(h.s)
	}
}
func (*sinkHandler) EOF()         {}
func (*sinkHandler) Drained()     {}
func (*sinkHandler) Timeout()     {}
func (*sinkHandler) Closed(error) {}
