package h2client

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	x "golang.org/x/net/http2"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// Whatever a server sends, in whatever pieces, the handler gets the same single response, and hears once of the end.
func FuzzResponse(f *testing.F) {
	r := newCall(f)
	r.headers(1, false, ":status", "100")
	r.headers(1, false, ":status", "200", "content-type", "application/grpc", "transfer-encoding", "gzip")
	r.server.WriteDataPadded(1, false, []byte("abc"), make([]byte, 3))
	r.server.WritePing(false, [8]byte{})
	r.server.WriteWindowUpdate(1, 9)
	r.server.WriteGoAway(1, 0, nil)
	r.headers(1, true, "grpc-status", "0")
	r.server.WriteRSTStream(1, 0)
	f.Add(r.wire.Bytes(), uint8(4))
	f.Fuzz(func(t *testing.T, wire []byte, pieceSize uint8) {
		whole, isComplete := receive(t, wire, max(len(wire), 1))
		if inPieces, _ := receive(t, wire, int(pieceSize)+1); inPieces != whole {
			t.Fatalf("got %q at once, and %q in pieces", whole, inPieces)
		}
		if isComplete {
			checkFraming(t, whole)
		}
	})
}

func receive(t *testing.T, wire []byte, pieceSize int) (text string, isComplete bool) {
	r := newCall(t)
	r.Pause() // so that all DATA joins one chunk
	for piece := range slices.Chunk(bytes.Clone(wire), pieceSize) {
		r.socket.Handler.Data(piece)
	}
	isComplete = r.call.isComplete
	r.socket.Lose()
	ends := slices.DeleteFunc(r.handler.events, func(e string) bool { return strings.HasPrefix(e, "reset") })
	if len(ends) != 1 || r.partial != nil || r.call.text != nil || r.call.replay != nil {
		t.Fatalf("the connection has ended with %q, and %+v", ends, r.call)
	}
	return r.handler.text.String(), isComplete
}

// checkFraming fails if net/http finds a second response behind the final one. It refuses some values that we pass on.
func checkFraming(t *testing.T, text string) {
	in := bufio.NewReader(strings.NewReader(text))
	for {
		resp, err := http.ReadResponse(in, nil)
		if err != nil || resp.StatusCode == 204 || resp.StatusCode == 304 { // the proxy ends the call at their head
			return
		}
		if resp.StatusCode < 200 {
			continue
		}
		if _, err = io.ReadAll(resp.Body); err == nil && in.Buffered() > 0 {
			t.Fatalf("%d bytes follow the response in %q", in.Buffered(), text)
		}
		return
	}
}

// Twelve bytes of a cancelled call can put a name of 4 kB into the header table again.
var responseLimit = cost.Limit{Fixed: cost.Usage{Steps: 50_000, Bytes: 4 << 20}, PerByte: cost.Usage{Steps: 100, Bytes: 16}}

// FuzzCostHTTP2Responses sends frames of every type, for the current call and for earlier ones. The size of the input is what the
// server sends, plus what the handler gets.
func FuzzCostHTTP2Responses(f *testing.F) {
	cost.Seed(f, 300)
	first := newCall(f)
	first.headers(1, false, ":status", "200", "x-huffman", "builds the table, once for the process")
	first.flush()
	f.Fuzz(func(t *testing.T, data []byte) {
		recipe, r := cost.NewRecipe(data), newCall(t)
		r.EndCall()
		r.write(callHead)
		if recipe.Intn(4) > 0 {
			r.headers(3, false, ":status", "200")
		}
		if recipe.Bool() {
			r.Pause()
		}
		pieceSize := recipe.Count(1 << 20)
		for recipe.More() && r.wire.Len() < 512<<10 {
			r.writeRepeatedly(recipe)
		}
		wire := r.wire.Bytes()
		r.socket.Out.Grow(len(wire) + 1<<10)
		r.handler.text.Grow(1 << 20)
		used := cost.Measure(func() {
			for piece := range slices.Chunk(wire, pieceSize) {
				r.socket.Handler.Data(piece)
			}
			r.socket.Lose()
		})
		responseLimit.Verify(t, len(wire)+r.handler.text.Len()+maxHead, used)
	})
}

// writeRepeatedly has the server write a frame twice, which fills the header table, and then repeat the second one.
func (r *rig) writeRepeatedly(recipe *cost.Recipe) {
	stream, n := uint32(1+2*recipe.Intn(2)), recipe.Count(http2.MinFrame)
	name, value := recipe.Pick("a", "cookie", ":status", strings.Repeat("n", 3000)), recipe.Pick("", "103", strings.Repeat("v", min(n, 1000)))
	write := []func(){
		func() { r.server.WriteData(stream, false, make([]byte, n-1)) },
		func() { r.headers(stream, n%2 == 0, slices.Repeat([]string{name, value}, min(n, 1000))...) },
		func() { r.server.WriteRawFrame(x.FrameHeaders, x.FlagHeadersEndHeaders, 1, []byte{0x40 | 62, 0}) },
		func() { r.server.WriteWindowUpdate(stream*uint32(n%2), uint32(n)) },
		func() {
			r.server.WriteSettings(slices.Repeat([]x.Setting{{ID: x.SettingInitialWindowSize, Val: uint32(n)}}, n/6)...)
		},
		func() { r.server.WritePing(false, [8]byte{}) },
		func() { r.server.WriteGoAway(maxStreamID, 0, make([]byte, n/2)) },
		func() { r.server.WriteRSTStream(1, x.ErrCodeCancel) },
		func() { r.server.WriteRawFrame(0xee, 0, stream, make([]byte, n)) },
	}[recipe.Intn(9)]
	write()
	start := r.wire.Len()
	write()
	frame := r.wire.Bytes()[start:]
	r.wire.Write(bytes.Repeat(frame, recipe.Count(max(128<<10/len(frame), 1))-1))
}
