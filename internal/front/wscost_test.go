package front

import (
	"bytes"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/cost"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

const (
	loopReadSize = 64 << 10
	// maxCostValue leaves room for the other lines of a head of 64 KiB.
	maxCostValue = 60 << 10
)

// A meteredConn is a Transport that counts what is written, and keeps only the beginning.
type meteredConn struct {
	tape
	start   [512]byte
	written int
}

func (c *meteredConn) Write(p []byte) {
	copy(c.start[min(c.written, len(c.start)):], p)
	c.written += len(p)
}
func (c *meteredConn) Send(p []byte) { c.Write(p) }
func (c *meteredConn) Lend(p []byte) { c.Write(p) }
func (c *meteredConn) text() string  { return string(c.start[:min(c.written, len(c.start))]) }

// A socketRig is a loop with one echo service, which counts its reads and what it logs.
type socketRig struct {
	w      *Worker
	loop   *stillLoop
	route  *Route
	port   Port
	reads  int
	logged int
}

func newSocketRig() *socketRig {
	g := new(socketRig)
	g.w, g.loop = newTestWorker()
	g.route, _ = echoRoute()
	g.port.Routes.Store(&Routes{Router: oneRoute{g.route}})
	g.w.OnCutoff = func(session.Cutoff) { g.logged++ }
	g.w.options.Refused = func(*Refusal) { g.logged++ }
	return g
}

func (g *socketRig) connect() *meteredConn {
	c := new(meteredConn)
	c.handler = g.w.Open(c, &g.port)
	return c
}

// send delivers pieces, which it changes, each in a turn of its own, until the connection is paused or closed.
func (g *socketRig) send(c *meteredConn, pieces iter.Seq[[]byte]) {
	for piece := range pieces {
		for len(piece) > 0 && !c.paused && !c.closed && !c.aborted {
			n := min(len(piece), loopReadSize)
			g.reads++
			c.handler.Data(piece[:n])
			g.loop.settle()
			piece = piece[n:]
		}
	}
}

// splitBehindHead yields the first head of wire whole, and the rest in pieces. The target for HTTP/1 splits heads.
func splitBehindHead(r *cost.Recipe, wire []byte) iter.Seq[[]byte] {
	end := bytes.Index(wire, []byte("\r\n\r\n")) + 4
	return slices.Values(slices.AppendSeq([][]byte{wire[:end]}, r.Split(wire[end:])))
}

// request sends text on a new connection.
func (g *socketRig) request(text string) *meteredConn {
	c := g.connect()
	g.send(c, slices.Chunk([]byte(text), loopReadSize))
	return c
}

// askBackend makes handshakes wait for a backend, which never responds.
func (g *socketRig) askBackend() {
	g.route.Handshake = func(*session.Worker, *session.Request, func(*session.HandshakeResponse)) func() { return func() {} }
}

func upgradeWith(lines string) string {
	return strings.TrimSuffix(upgradeHead, "\r\n") + lines + "\r\n"
}

// innerMessages returns text as messages: one with its first bytes, and then as many of one byte as are allowed.
func innerMessages(text []byte, small int) []byte {
	first := len(text) - min(small, len(text))
	wire := masked(wsproto.OpBinary, true, text[:first])
	for i := range text[first:] {
		wire = append(wire, masked(wsproto.OpBinary, true, text[first+i:][:1])...)
	}
	return wire
}

// listLines returns header lines with lists of extensions and subprotocols.
func listLines(r *cost.Recipe) (lines []byte) {
	for i, n := 0, 1+r.Intn(2); i < n; i++ {
		name, words := "Sec-WebSocket-Protocol", []string{",", " ", "a,", "ab,", "chat", "token,", wsx.Subprotocol}
		if r.Bool() {
			name, words = "Sec-WebSocket-Extensions", []string{",", ";", "a", "a,", ";a=", `"`, "permessage-deflate", "permessage-deflate;a,",
				";client_max_window_bits", "x-kaazing-ping-pong"}
		}
		count := r.Count(100)
		line := fmt.Appendf(nil, "%s: %s\r\n", name, r.Text(maxCostValue/n/count, words...))
		lines = append(lines, bytes.Repeat(line, count)...)
	}
	return lines
}

// FuzzCostHandshake sends WebSocket handshakes with long lists, and KAAZING's handshake inside a WebSocket in many messages.
func FuzzCostHandshake(f *testing.F) {
	limit := cost.Limit{Fixed: cost.Usage{Steps: 5000, Bytes: 64 << 10}, PerByte: cost.Usage{Steps: 24, Bytes: 24}}
	const stepsPerRead = 60
	cost.Seed(f, 400)
	f.Fuzz(func(t *testing.T, data []byte) {
		r, g := cost.NewRecipe(data), newSocketRig()
		g.route.Compression = true
		g.route.Subprotocols = []websocket.Subprotocols{
			{}, {Pass: true}, {Own: []string{"x", "y", "z", ""}, Pass: true, Passed: []string{"chat", "ab"}},
		}[r.Intn(3)]
		if r.Bool() {
			g.askBackend()
		}
		var wire []byte
		switch r.Intn(4) {
		case 0, 1:
			wire = []byte(upgradeWith(string(listLines(r))))
		case 2:
			head := fmt.Appendf(nil, "GET /echo HTTP/1.1\r\n%s\r\n", listLines(r))
			wire = append([]byte(wsxHead), innerMessages(head, r.Count(maxInnerFrames))...)
		default:
			text := append([]byte(r.Pick("", "GET ")), r.Text(wsx.MaxRequest, "A", "A", "GET", "\nA", "\n\r", " ")...)
			wire = append([]byte(wsxHead), innerMessages(text, r.Count(2*maxInnerFrames))...)
		}
		c, pieces := g.connect(), splitBehindHead(r, wire)
		used := cost.Measure(func() { g.send(c, pieces) })
		used.Steps -= stepsPerRead * int64(g.reads)
		limit.Verify(t, len(wire), used)
		if most := len(wire) + 1024; c.written > most {
			t.Errorf("%d bytes of input caused %d bytes of output", len(wire), c.written)
		}
	})
}

// An inner request was searched from its beginning for each of its messages.
func TestCostOfInnerRequestInManyMessages(t *testing.T) {
	for _, text := range []string{strings.Repeat("A", maxCostValue), "GET " + strings.Repeat("A\n", maxCostValue/2)} {
		g := newSocketRig()
		c, wire := g.request(wsxHead), innerMessages([]byte(text), maxInnerFrames-1)
		limit := cost.Limit{PerByte: cost.Usage{Steps: 4, Bytes: 4}}
		limit.Check(t, len(wire), func() { g.send(c, slices.Chunk(wire, loopReadSize)) })
		if c.closed {
			t.Errorf("%.6q: closed within the limits", text)
		}
	}
}

func TestInnerLimitsAreLogged(t *testing.T) {
	for name, wire := range map[string][]byte{
		"frames":       innerMessages(bytes.Repeat([]byte("A"), 2*maxInnerFrames), 2*maxInnerFrames),
		"message size": innerMessages(bytes.Repeat([]byte("A"), wsx.MaxRequest+1), 0),
		"head size":    innerMessages([]byte("GET /echo HTTP/1.1\r\nA: "+strings.Repeat("a", wsx.MaxRequest)), 100),
	} {
		g := newSocketRig()
		if c := g.request(wsxHead + string(wire)); !c.closed || g.logged != 1 {
			t.Errorf("%s: closed %v, logged %d times", name, c.closed, g.logged)
		}
	}
}

func TestOnlyTheFirstExtensionsAreRead(t *testing.T) {
	for others, want := range map[int]bool{255: true, 256: false} {
		g := newSocketRig()
		g.route.Compression = true
		response := g.request(upgradeWith("Sec-WebSocket-Extensions: " + strings.Repeat("a,", others) + "permessage-deflate\r\n")).text()
		if !strings.HasPrefix(response, "HTTP/1.1 101 ") || strings.Contains(response, "permessage-deflate") != want {
			t.Errorf("behind %d others: response %q, want compression %v", others, response, want)
		}
	}
}

// repeatTo repeats unit as often as fits into size bytes.
func repeatTo(unit string, size int) string { return strings.Repeat(unit, size/len(unit)) }

func BenchmarkCostHandshake(b *testing.B) {
	list := func(name, unit string) string {
		return upgradeWith(name + ": " + repeatTo(unit, maxCostValue) + "\r\n")
	}
	inner := func(text string, small int) string { return wsxHead + string(innerMessages([]byte(text), small)) }
	ordinary := list("Cookie", "name=0123456789abcdef; ")
	ordinaryInner := inner("GET /echo HTTP/1.1\r\nAuthorization: "+repeatTo("a", maxCostValue)+"\r\n\r\n", 0)
	for _, tt := range []struct{ name, ordinary, hostile string }{
		{"empty subprotocols", ordinary, list("Sec-WebSocket-Protocol", ",")},
		// Each name that a backend is offered has a cost of its own, so these are compared with names of the usual length.
		{"short subprotocols", list("Sec-WebSocket-Protocol", "graphql-transport-ws, "), list("Sec-WebSocket-Protocol", "a,")},
		{"short extensions", ordinary, list("Sec-WebSocket-Extensions", "a,")},
		{"extension parameters", ordinary, list("Sec-WebSocket-Extensions", "a;")},
		{"bad offers of compression", ordinary, list("Sec-WebSocket-Extensions", "permessage-deflate;a,")},
		{"inner method in many messages", ordinaryInner, inner(repeatTo("A", maxCostValue), maxInnerFrames-1)},
		{"inner lines in many messages", ordinaryInner, inner("GET "+repeatTo("A\n", maxCostValue), maxInnerFrames-1)},
	} {
		b.Run(tt.name, func(b *testing.B) {
			g := newSocketRig()
			g.route.Compression, g.route.Subprotocols = true, websocket.Subprotocols{Own: []string{"x", ""}, Pass: true}
			g.askBackend()
			cost.Benchmark(b, len(tt.hostile), g.replay(tt.ordinary), g.replay(tt.hostile))
		})
	}
}

// replay returns a function that sends text on a new connection, and closes that.
func (g *socketRig) replay(text string) func() {
	wire := make([]byte, len(text))
	return func() {
		c := g.connect()
		copy(wire, text)
		g.send(c, slices.Chunk(wire, loopReadSize))
		c.handler.Closed(nil)
		g.loop.settle()
	}
}
