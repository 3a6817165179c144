package front

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/httpxe"
	"github.com/kzfast/kzfast/internal/testutil/cost"
	"github.com/kzfast/kzfast/internal/testutil/vendorclient"
	"github.com/kzfast/kzfast/wsproto/wse"
)

const maxCostQuery = 8000

// An emulatedRig is a socketRig with one emulated WebSocket.
type emulatedRig struct {
	*socketRig
	up, down string // targets
	layers   wse.Layers
}

func newEmulatedRig(t testing.TB, suffix string) *emulatedRig {
	g := &emulatedRig{socketRig: newSocketRig(), layers: wse.ParsePath([]byte("/;e/" + suffix)).Encoding.Upstream(nil)}
	response := g.request("GET /echo/;e/" + suffix + " HTTP/1.1\r\n" + host + "X-Accept-Commands: ping\r\n\r\n").text()
	urls := strings.Split(response, "http://localhost:8001")
	if len(urls) != 3 {
		t.Fatalf("the create got %q", response)
	}
	g.up, g.down = strings.TrimSpace(urls[1]), strings.TrimSpace(urls[2])
	return g
}

func (g *emulatedRig) openDownstream(query string) *meteredConn {
	return g.request("GET " + g.down + query + " HTTP/1.1\r\n" + host + "\r\n")
}

func (g *emulatedRig) encode(frames string) []byte {
	return vendorclient.EncodeBody([]byte(frames+reconnect), g.layers&wse.LayerEscape != 0, g.layers&wse.LayerUTF8 != 0)
}

// costPost returns a POST request. Its body comes in chunks of that size, or for 0 with a length.
func costPost(target, lines string, body []byte, chunk int) []byte {
	head := "POST " + target + " HTTP/1.1\r\n" + host + lines
	if chunk == 0 {
		return fmt.Appendf(nil, "%sContent-Length: %d\r\n\r\n%s", head, len(body), body)
	}
	wire := []byte(head + "Transfer-Encoding: chunked\r\n\r\n")
	for p := range slices.Chunk(body, chunk) {
		wire = fmt.Appendf(wire, "%x\r\n%s\r\n", len(p), p)
	}
	return append(wire, "0\r\n\r\n"...)
}

func wseMessage(isText bool, payload string) string {
	return string(wse.AppendMessage(nil, wse.BinaryMixed, isText, []byte(payload)))
}

const surrogatePair = "\xed\xa0\xbd\xed\xb8\x80"

// wseFrames returns a few runs of frames alike.
func wseFrames(r *cost.Recipe) (frames string) {
	const most = 96 << 10
	for i := r.Intn(3); i >= 0; i-- {
		payload := func() string {
			return string(r.Text(r.Count(most), "a", "\x00", "\x7f", "\n", "¿", "😀", surrogatePair, surrogatePair[:3]))
		}
		var unit string
		switch choice := r.Intn(16); {
		case choice < 6:
			unit = wseMessage(r.Bool(), payload())
		case choice < 9:
			unit = "\x00" + payload() + "\xff"
		case choice < 12:
			unit = r.Pick("\x80\x00", "\x81\x01a", "\x00\xff", nop+wseMessage(false, "abcdefgh"))
		case choice < 14:
			unit = r.Pick(nop, reconnect, "\x89\x00", "\x8a\x00", "\x01\xff", closing)
		case choice == 14:
			unit = "\x01" + strings.Repeat("00", r.Count(most/2)) + "\xff"
		default: // a length whose payload does not follow
			return frames + "\x80\x87\xff\x7f"
		}
		frames += strings.Repeat(unit, r.Count(most/len(unit)))
	}
	return frames
}

func wseQuery(r *cost.Recipe) string {
	return string(r.Text(r.Count(maxCostQuery), "&", "a&", "&.kp=65536", "&.kbp=65536", "&.kb=1", "&.ki=p", "&.kc=text/plain", "&.kcc=", "%41", "&.kf=1"))
}

// FuzzCostEmulated sends the requests of an emulated WebSocket or an event stream, also in an envelope.
func FuzzCostEmulated(f *testing.F) {
	// The fixed part has room for the padding that a client may ask for once.
	limit := cost.Limit{Fixed: cost.Usage{Steps: 40_000, Bytes: 768 << 10}, PerByte: cost.Usage{Steps: 40, Bytes: 24}}
	const stepsPerRead, maxPadding = 60, 64<<10 + 16
	cost.Seed(f, 200)
	f.Fuzz(func(t *testing.T, data []byte) {
		r := cost.NewRecipe(data)
		g := newEmulatedRig(t, r.Pick("cbm", "cb", "ctm", "ctem"))
		down, target, lines, body := new(meteredConn), g.up, "", []byte(nil)
		padding := r.Pick("", "", "?.kbp=65536", "?.kb=1")
		switch r.Intn(8) {
		case 0:
			target = "/echo/;e/cbm?" + wseQuery(r)
			lines = string(bytes.ReplaceAll(listLines(r), []byte("Sec-"), []byte("X-")))
		case 1:
			target = g.down + r.Pick("?", "&") + wseQuery(r)
		case 2:
			g.route.Events, target = true, "/echo"+r.Pick("?", "&", ";s/")+wseQuery(r)
		case 3:
			lines = "Content-Type: text/plain" + string(r.Text(maxCostValue, ";", " ", "=", ";charset", ";a=b")) + "\r\n"
			fallthrough
		default:
			if r.Intn(4) > 0 {
				down = g.openDownstream(padding)
			}
			body = g.encode(wseFrames(r))
		}
		if r.Intn(4) == 0 {
			body = fmt.Appendf(nil, "POST %s HTTP/1.1\r\n%s\r\n%s", target, lines, body)
			lines = "Content-Type: " + httpxe.MessageType + "\r\n"
		}
		wire := costPost(target, lines, body, r.Intn(2)*r.Count(len(body)))
		c, pieces := g.connect(), splitBehindHead(r, wire)
		g.reads, down.written = 0, 0
		used := cost.Measure(func() { g.send(c, pieces) })
		used.Steps -= stepsPerRead * int64(g.reads)
		used.Steps -= int64(min(c.written, maxPadding)) // the checksum of padding
		most := 4*len(wire) + 3*maxPadding
		if strings.Contains(padding, ".kbp") { // a read is a flush, and may have its blocks
			most += 2 * maxPadding * g.reads
			used.Steps -= int64(down.written / 8)
		}
		limit.Verify(t, len(wire), used)
		if written := c.written + down.written; written > most {
			t.Errorf("%d bytes in %d reads caused %d bytes of output, limit %d", len(wire), g.reads, written, most)
		}
	})
}

// Each echo of two bytes had the 64 KiB of padding that its client had asked for.
func TestMessagesOfOneTurnShareTheirPadding(t *testing.T) {
	const messages, block = 1000, 64 << 10
	c, _ := newWSE(t, "cb", "")
	down := c.stream(fmt.Sprint("?.kbp=", block), "")
	frames := strings.Repeat("\x80\x01a", messages)
	c.post("", []byte(frames))
	c.l.settle()
	_, body, _ := strings.Cut(down.text(), "\r\n\r\n")
	if len(body) > 4*block || !strings.HasSuffix(body, repeatTo("\x00\x00\x00\xff\xff", block)) {
		t.Errorf("the body has %d bytes, want at most four blocks, and one at its end", len(body))
	}
	z, err := gzip.NewReader(strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := io.ReadAll(z); string(got) != nop+frames { // the stream has no end yet
		t.Errorf("%d bytes are decoded, want %d", len(got), len(nop+frames))
	}
}

// A delimited message was decoded one byte at a time.
func TestCostOfDelimitedMessage(t *testing.T) {
	for _, suffix := range []string{"cbm", "ctm", "ctem"} {
		g := newEmulatedRig(t, suffix)
		down, text := g.openDownstream(""), repeatTo("delimited ¿", 100_000)
		c, wire := g.connect(), costPost(g.up, "", g.encode("\x00"+text+"\xff"), 0)
		cost.Limit{PerByte: cost.Usage{Steps: 4, Bytes: 10}}.Check(t, len(wire), func() { g.send(c, slices.Chunk(wire, 1000)) })
		if c.text() != upOK || down.written < len(text) {
			t.Errorf("%s: response %q, and %d bytes are echoed", suffix, c.text(), down.written)
		}
	}
}

func TestEmulatedLimitsAreLogged(t *testing.T) {
	for name, frames := range map[string]string{
		"commands":          strings.Repeat(nop, 1000),
		"pings":             strings.Repeat("\x89\x00", 1000),
		"declared message":  "\x80\x88\x80\x01",
		"delimited message": "\x00" + strings.Repeat("a", 128<<10+1),
	} {
		g := newEmulatedRig(t, "cbm")
		if c := g.request(string(costPost(g.up, "", []byte(frames), 0))); c.text() != withClose(upBad) || g.logged != 1 {
			t.Errorf("%s: response %q, logged %d times", name, c.text(), g.logged)
		}
	}
}

func BenchmarkCostEmulated(b *testing.B) {
	const size, small = maxCostValue, `{"op":"tick","n":12}`
	upload := func(frames string, chunk int) func(*emulatedRig) []byte {
		return func(g *emulatedRig) []byte { return costPost(g.up, "", g.encode(frames), chunk) }
	}
	withLine := func(line string) func(*emulatedRig) []byte {
		return func(g *emulatedRig) []byte { return costPost(g.up, line+"\r\n", g.encode(""), 0) }
	}
	create := func(query string) func(*emulatedRig) []byte {
		return func(*emulatedRig) []byte { return costPost("/echo/;e/cbm?"+repeatTo(query, maxCostQuery), "", nil, 0) }
	}
	// Floods of minimal frames or chunks are compared with small messages, since each has a cost of its own.
	const flood = 8 << 10
	many, one := upload(repeatTo(wseMessage(true, small), flood), 0), upload(wseMessage(true, repeatTo(small, size)), 0)
	for _, tt := range []struct {
		name, suffix, query string
		ordinary, hostile   func(*emulatedRig) []byte
	}{
		{"empty messages", "cbm", "", many, upload(repeatTo("\x80\x00", flood), 0)},
		{"empty messages with padding", "cbm", "?.kbp=65536", many, upload(repeatTo("\x80\x00", flood), 0)},
		{"commands between messages", "ctem", "", many, upload(repeatTo(nop+"\x80\x01a", flood*3/4), 0)},
		{"chunks of one byte", "cbm", "", many, upload(wseMessage(false, repeatTo("a", flood/6)), 1)},
		{"delimited message", "cbm", "", one, upload("\x00"+repeatTo(small, size)+"\xff", 0)},
		{"delimited message in text", "ctm", "", one, upload("\x00"+repeatTo("¿", size/2)+"\xff", 0)},
		{"escapes", "ctem", "", one, upload(wseMessage(false, repeatTo("\x7f", size/2)), 0)},
		{"surrogates", "ctm", "", one, upload(wseMessage(true, repeatTo(surrogatePair, size/2)), 0)},
		{"type parameters", "ctm", "", withLine("Cookie: " + repeatTo("a", size)), withLine("Content-Type: text/plain" + repeatTo(";", size) + "charset=utf-8")},
		{"empty parameters", "cbm", "", create("a"), create("&")},
		{"short parameters", "cbm", "", create("a"), create("a&")},
		{"reserved parameters", "cbm", "", create("a"), create(".k=%41&")},
	} {
		b.Run(tt.name, func(b *testing.B) {
			g := newEmulatedRig(b, tt.suffix)
			down := g.openDownstream(tt.query)
			hostile := tt.hostile(g)
			cost.Benchmark(b, len(hostile), g.replay(string(tt.ordinary(g))), g.replay(string(hostile)))
			if down.closed {
				b.Error("the session has ended")
			}
		})
	}
}
