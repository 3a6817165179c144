package session

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A collector is a service that keeps its messages.
type collector struct {
	Terminal
	echoService
	messages []string
}

func (c *collector) Open(Channel, *Request) Receiver         { return c }
func (c *collector) Continue(Channel, any, Passage) Receiver { return c }
func (c *collector) Keep(Passage) (any, bool)                { return nil, true }
func (c *collector) Frame(_ Channel, f *wsproto.Frame) {
	c.messages = append(c.messages, string(f.Data))
}

const longParts = 8

// longThenShort returns a message that takes longParts turns, and an uncompressed one behind it.
func longThenShort() []byte {
	long := padded(tableBlocks, longParts*wsproto.PaceBytes, []byte("long"))
	return append(compressedFrame(long), masked(wsproto.OpText, true, []byte("short"))...)
}

// bombs returns n messages that each inflate to as much as a read may.
func bombs(n int) []byte {
	return bytes.Repeat(compressedFrame(wsproto.Deflate(nil, make([]byte, maxInflatedPerRead))), n)
}

func TestReadIsInflatedOverSeveralTurns(t *testing.T) {
	const n = 8
	limited := clientlimit.NewTables().Limits(clientlimit.Rules{Traffic: clientlimit.Traffic{Messages: clientlimit.Rate{PerSecond: 1, Burst: n}}})
	for name, limits := range map[string]*clientlimit.Limits{"no limit": nil, "each message is charged once": limited} {
		t.Run(name, func(t *testing.T) {
			service := new(counter)
			route := costRoute(service, maxInflatedPerRead)
			route.Options.Clients, route.Options.Limited = limits, func(netip.AddrPort, clientlimit.Option, Effect) {}
			g := newCostRig(route, &Upgrade{Request: Request{Deflate: true}})
			g.handler.Data(bombs(n))
			g.handler.EOF()
			for want := 1; want < n; want++ {
				if service.messages != want || !g.paused || g.closed {
					t.Fatalf("turn %d: %d messages, paused %v, closed %v", want, service.messages, g.paused, g.closed)
				}
				g.loop.runTurn()
			}
			if service.messages != n || !g.closed {
				t.Errorf("%d messages of %d before the client's FIN, closed %v", service.messages, n, g.closed)
			}
		})
	}
}

// The rest of a read waits for a service that has paused its client, where it used to overflow the backend's queue.
func TestPostponedReadWaitsForTheService(t *testing.T) {
	service := new(counter)
	g := newDeflateRig(service, maxInflatedPerRead, false)
	g.ws.Pause()
	g.handler.Data(bombs(3))
	for g.loop.runTurn() {
	}
	if service.messages != 1 || !g.paused {
		t.Fatalf("%d messages during the pause, paused %v", service.messages, g.paused)
	}
	g.ws.Resume()
	for g.loop.runTurn() {
	}
	if service.messages != 3 || g.paused {
		t.Errorf("%d messages of 3 after the pause, paused %v", service.messages, g.paused)
	}
}

func TestLongMessageIsDecodedOverSeveralTurns(t *testing.T) {
	for _, passes := range []bool{false, true} {
		service := new(collector)
		g := newDeflateRig(service, 1<<20, passes)
		g.handler.Data(longThenShort())
		turns := 0
		for g.loop.runTurn() {
			turns++
		}
		want := []string{"long", "short"}
		if passes {
			want[0] = string(padded(tableBlocks, longParts*wsproto.PaceBytes, []byte("long")))
		}
		if !slices.Equal(service.messages, want) || turns < longParts || turns > longParts+1 || g.paused {
			t.Errorf("passes %v: %.10q after %d turns, paused %v", passes, service.messages, turns, g.paused)
		}
		if g.handler.Closed(nil); g.worker.inflations.next != nil {
			t.Errorf("passes %v: the coroutine outlives its WebSocket", passes)
		}
	}
}

func TestLongMessageKeepsItsLimit(t *testing.T) {
	g := newDeflateRig(new(collector), 1<<20, false)
	g.send(compressedFrame(padded(storedBlock, 2*wsproto.PaceBytes, make([]byte, 1<<20+1))))
	if !g.closed || len(g.cutoffs) != 1 {
		t.Errorf("closed %v, with %d cutoffs", g.closed, len(g.cutoffs))
	}
	g.handler.Closed(nil)
}

func TestClientsLeaveTheInflationQueue(t *testing.T) {
	w, l := newTestWorker()
	var services [4]collector
	var clients [4]*tape
	var sockets [4]*WebSocket
	for i := range clients {
		clients[i] = new(tape)
		sockets[i] = w.Accept(clients[i], costRoute(&services[i], 1<<20), &Upgrade{Request: Request{Deflate: true}})
		clients[i].data(append(longThenShort(), masked(wsproto.OpClose, true, nil)...))
	}
	l.runTurn()
	clients[0].handler.Closed(nil) // in the middle of its message
	clients[1].handler.Closed(nil)
	sockets[2].Close(wsproto.CodeGoingAway, "")
	for l.runTurn() {
	}
	for i, want := range []int{0, 0, 0, 2} {
		if got := services[i].messages; len(got) != want || len(services[i].closed) != 1 {
			t.Errorf("client %d: messages %q, want %d; closed with %v", i, got, want, services[i].closed)
		}
	}
	clients[2].handler.Closed(nil)
	clients[3].handler.Closed(nil)
	if q := &w.inflations; len(q.waiting) > 0 || q.next != nil {
		t.Errorf("%d messages are left, coroutine %v", len(q.waiting), q.next != nil)
	}
}

func TestInflationSurvivesAnUpgrade(t *testing.T) {
	service := new(collector)
	route, loop, conn := costRoute(service, 1<<20), new(looptest.Loop[Transport]), new(looptest.Conn)
	old := NewWorker(loop, 0, 0)
	ws := old.Accept(conn, route, &Upgrade{Request: Request{Deflate: true}})
	defer ws.Closed(nil)
	conn.Handler.Data(longThenShort())
	loop.Turn()
	passage := new(looptest.Passage[Transport])
	kept, ok := old.Keep(ws, passage)
	if !ok {
		t.Fatal("the WebSocket cannot be kept")
	}
	loop = new(looptest.Loop[Transport])
	looptest.Carried(t, kept.What).(*KeptWebSocket).Continue(NewWorker(loop, 0, 0), kept, route, passage)
	loop.Settle()
	conn = passage.Conns[0]
	if want := []string{"long", "short"}; !slices.Equal(service.messages, want) || conn.Paused {
		t.Errorf("messages %q, want %q; paused %v", service.messages, want, conn.Paused)
	}
	conn.Handler.Closed(nil)
}
