package websocket

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/cost"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

const (
	readSize  = 64 << 10 // of the engine
	highWater = 64 << 10
	// smallMessage is what floods of minimal frames are compared with, since every frame has a cost of its own.
	smallMessage = `{"op":"tick","n":12}`
)

// A meteredConn is a Transport that only counts what is written. Its peer reads at once, or never.
type meteredConn struct {
	sessiontest.Tape
	written   int
	isStalled bool
}

func (s *meteredConn) Write(p []byte)  { s.written += len(p) }
func (s *meteredConn) Send(p []byte)   { s.Write(p) }
func (s *meteredConn) Lend(p []byte)   { s.Write(p) }
func (s *meteredConn) Congested() bool { return s.isStalled && s.written > highWater }

// A costRig is one client of a loop.
type costRig struct {
	meteredConn
	worker  *session.Worker
	loop    *sessiontest.StillLoop
	ws      *Conn
	cutoffs []session.Cutoff
}

func newCostRig(route *session.Route, u *session.Upgrade) *costRig {
	g := new(costRig)
	g.worker, g.loop = sessiontest.NewWorker()
	g.worker.OnCutoff = func(c session.Cutoff) { g.cutoffs = append(g.cutoffs, c) }
	g.ws = Accept(g.worker, g, route, u)
	return g
}

// send delivers p, which it changes, in the way of a loop: nothing is read while the connection is paused.
func (g *costRig) send(p []byte) {
	for ; len(p) > 0 && !g.Paused && !g.Closed && !g.Aborted; p = p[min(len(p), readSize):] {
		g.Handler.Data(p[:min(len(p), readSize)])
		for g.loop.Turn() {
		}
	}
}

// verifyLogged fails the test if the client was closed at a limit, and nobody was told.
func (g *costRig) verifyLogged(t *testing.T) {
	t.Helper()
	for _, closed := range g.worker.RecentlyClosed() {
		code := closed.Ending.Code
		if (code == wsproto.CodeTooBig || code == wsproto.CodePolicyViolation) && closed.Ending.Err != nil && len(g.cutoffs) != 1 {
			t.Errorf("closed with %d, and %d cutoffs are logged", code, len(g.cutoffs))
		}
	}
}

func costRoute(service session.Service, maxMessage int64) *session.Route {
	return &session.Route{Name: "cost", Service: service, Options: session.Options{Limits: wsproto.Limits{MaxMessage: maxMessage}}}
}

// fill repeats unit as often as fits into size bytes.
func fill(unit []byte, size int) []byte { return bytes.Repeat(unit, max(size/len(unit), 1)) }

// fragments returns a message in fragments of size bytes, with between behind each but the last.
func fragments(op wsproto.Opcode, isCompressed bool, payload []byte, size int, between []byte) (wire []byte) {
	for {
		n := min(size, len(payload))
		wire = wsproto.AppendMaskedHeader(wire, op, n == len(payload), isCompressed, int64(n), mask)
		wire = append(wire, payload[:n]...)
		wsproto.Mask(wire[len(wire)-n:], mask, 0)
		if payload = payload[n:]; len(payload) == 0 {
			return wire
		}
		wire, op, isCompressed = append(wire, between...), wsproto.OpContinuation, false
	}
}

// frameRun returns up to about most bytes of one kind of traffic.
func frameRun(r *cost.Recipe, most int) []byte {
	op := []wsproto.Opcode{wsproto.OpText, wsproto.OpBinary}[r.Intn(2)]
	payload := func(most int) []byte {
		return r.Text(r.Count(most), "", "a", "é", "€", "😀", wsx.PingPayload, wsx.PongPayload, "\x01\x01\x01\x02", "\x01", "\uf0ffHword")
	}
	var unit []byte
	switch r.Intn(16) {
	case 0, 1, 2:
		unit = masked(op, true, nil)
	case 3, 4, 5, 6:
		unit = masked(op, true, payload(most))
	case 7:
		unit = masked(wsproto.OpText, true, []byte(r.Pick(wsx.PingPayload, wsx.PongPayload, "\uf0ffHword")))
	case 8, 9, 10, 11:
		between := r.Pick("", "", string(masked(wsproto.OpContinuation, false, nil)), string(masked(wsproto.OpPing, true, nil)))
		size := r.Count(2 * maxHeld)
		unit = fragments(op, false, payload(most/(1+20/size)), size, []byte(between))
	case 12, 13:
		return fill(masked([]wsproto.Opcode{wsproto.OpPing, wsproto.OpPong}[r.Intn(2)], true, fill([]byte("p"), r.Count(maxControl))), r.Count(most))
	case 14: // a header whose payload does not follow
		return wsproto.AppendMaskedHeader(nil, op, true, false, int64(r.Count(64<<20)), mask)
	default:
		return r.Text(64, string(masked(wsproto.OpClose, true, nil)), "\x81\xff", "\x00\x80")
	}
	return fill(unit, r.Count(most))
}

// FuzzCostWebSocket sends a client's frames, in reads of any size, to a service that echoes them or reassembles them first.
func FuzzCostWebSocket(f *testing.F) {
	limit := cost.Limit{Fixed: cost.Usage{Steps: 2000, Bytes: 16 << 10}, PerByte: cost.Usage{Steps: 17, Bytes: 6}}
	const stepsPerRead = 80
	cost.Seed(f, 300)
	f.Fuzz(func(t *testing.T, data []byte) {
		r := cost.NewRecipe(data)
		service, u := session.Service(new(echoService)), new(session.Upgrade)
		if r.Bool() {
			service = &forwarder{assemble: new(session.Assembler)}
		}
		route := costRoute(service, []int64{wsproto.DefaultMaxMessage, 32 << 20}[r.Intn(2)])
		switch r.Intn(5) {
		case 0:
			u.Extensions.PingPong = true
		case 1:
			u.Heartbeat = []byte("\uf0ffHword")
		case 2:
			generous := clientlimit.Rate{PerSecond: 1e9, Burst: 1e9}
			route.Options.Clients = clientlimit.NewTables().Limits(clientlimit.Rules{Traffic: clientlimit.Traffic{Messages: generous}})
		}
		g := newCostRig(route, u)
		g.isStalled = r.Intn(4) == 0
		tick := time.Duration(r.Intn(2)) * time.Second
		var wire []byte
		for i := r.Intn(4); i >= 0; i-- {
			wire = append(wire, frameRun(r, 256<<10)...)
		}
		reads, pieces := 0, r.Split(wire)
		used := cost.Measure(func() {
			for piece := range pieces {
				reads++
				g.send(piece)
				g.loop.Time = g.loop.Time.Add(tick)
			}
			g.Handler.Closed(nil)
		})
		used.Steps -= stepsPerRead * int64(reads)
		limit.Verify(t, len(wire), used)
		g.verifyLogged(t)
		most := 2*len(wire) + 16
		if _, pauses := service.(*echoService); pauses && g.isStalled {
			most = min(most, highWater+maxHeld+2*readSize)
		}
		if g.written > most {
			t.Errorf("%d bytes of input caused %d bytes of output, limit %d", len(wire), g.written, most)
		}
	})
}

func TestInputAfterTheEndIsLogged(t *testing.T) {
	g := newCostRig(costRoute(new(echoService), 0), new(session.Upgrade))
	g.send(masked(wsproto.OpClose, true, nil))
	if !g.ws.Discarded(make([]byte, session.MaxDiscarded)) || len(g.cutoffs) != 0 {
		t.Fatalf("refused at the limit, with %d cutoffs", len(g.cutoffs))
	}
	if g.ws.Discarded([]byte{0}) || len(g.cutoffs) != 1 || g.cutoffs[0].Why != session.ByLimit || g.cutoffs[0].Client != g.RemoteAddr() {
		t.Errorf("past the limit: cutoffs %+v, want one with the client's address", g.cutoffs)
	}
}

// replay returns a function that sends wire on a new connection to an echo service.
func replay(b *testing.B, u session.Upgrade, wire []byte) func() {
	route, read := costRoute(new(echoService), 32<<20), make([]byte, len(wire))
	return func() {
		g := newCostRig(route, &u)
		copy(read, wire)
		if g.send(read); g.Closed {
			b.Fatal("the client was closed")
		}
		g.Handler.Closed(nil)
	}
}

func BenchmarkCostWebSocket(b *testing.B) {
	const size = readSize
	text := func(s string) []byte { return masked(wsproto.OpText, true, []byte(s)) }
	small, large := text(smallMessage), text(strings.Repeat(smallMessage, 3000))
	for _, tt := range []struct {
		name              string
		upgrade           session.Upgrade
		ordinary, hostile []byte
	}{
		{"empty messages", session.Upgrade{}, small, text("")},
		{"messages of two sizes", session.Upgrade{}, small, append(text(""), text("a")...)},
		{"fragments of one byte", session.Upgrade{}, small, fragments(wsproto.OpText, false, bytes.Repeat([]byte("😀"), maxFragments/4), 1, nil)},
		{"text pings", session.Upgrade{Extensions: wsx.Extensions{PingPong: true}}, small, text(wsx.PingPayload)},
		{"characters of all lengths", session.Upgrade{}, large, text(strings.Repeat("aé€😀", 6000))},
	} {
		b.Run(tt.name, func(b *testing.B) {
			cost.Benchmark(b, size, replay(b, tt.upgrade, fill(tt.ordinary, size)), replay(b, tt.upgrade, fill(tt.hostile, size)))
		})
	}
}
