package websocket

import (
	"bytes"
	"net/netip"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A collector is a service that keeps its messages.
type collector struct {
	session.Terminal
	echoService
	messages []string
}

func (c *collector) Open(session.Channel, *session.Request) session.Receiver         { return c }
func (c *collector) Continue(session.Channel, any, session.Passage) session.Receiver { return c }
func (c *collector) Snapshot(session.Passage) (any, bool)                            { return nil, true }
func (c *collector) Frame(_ session.Channel, f *wsproto.Frame) {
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
			route.Options.Clients, route.Options.Limited = limits, func(netip.AddrPort, clientlimit.Option, session.Effect) {}
			g := newCostRig(route, &session.Upgrade{Request: session.Request{Deflate: true}})
			g.Handler.Data(bombs(n))
			g.Handler.EOF()
			for want := 1; want < n; want++ {
				if service.messages != want || !g.Paused || g.Closed {
					t.Fatalf("turn %d: %d messages, paused %v, closed %v", want, service.messages, g.Paused, g.Closed)
				}
				g.loop.Turn()
			}
			if service.messages != n || !g.Closed {
				t.Errorf("%d messages of %d before the client's FIN, closed %v", service.messages, n, g.Closed)
			}
		})
	}
}

// The rest of a read waits for a service that has paused its client, where it used to overflow the backend's queue.
func TestPostponedReadWaitsForTheService(t *testing.T) {
	service := new(counter)
	g := newDeflateRig(service, maxInflatedPerRead, false)
	g.ws.Pause()
	g.Handler.Data(bombs(3))
	for g.loop.Turn() {
	}
	if service.messages != 1 || !g.Paused {
		t.Fatalf("%d messages during the pause, paused %v", service.messages, g.Paused)
	}
	g.ws.Resume()
	for g.loop.Turn() {
	}
	if service.messages != 3 || g.Paused {
		t.Errorf("%d messages of 3 after the pause, paused %v", service.messages, g.Paused)
	}
}

func TestLongMessageIsDecodedOverSeveralTurns(t *testing.T) {
	for _, passes := range []bool{false, true} {
		service := new(collector)
		g := newDeflateRig(service, 1<<20, passes)
		g.Handler.Data(longThenShort())
		turns := 0
		for g.loop.Turn() {
			turns++
		}
		want := []string{"long", "short"}
		if passes {
			want[0] = string(padded(tableBlocks, longParts*wsproto.PaceBytes, []byte("long")))
		}
		if !slices.Equal(service.messages, want) || turns < longParts || turns > longParts+1 || g.Paused {
			t.Errorf("passes %v: %.10q after %d turns, paused %v", passes, service.messages, turns, g.Paused)
		}
		if g.Handler.Closed(nil); stateOf(g.worker).inflations.next != nil {
			t.Errorf("passes %v: the coroutine outlives its WebSocket", passes)
		}
	}
}

func TestLongMessageKeepsItsLimit(t *testing.T) {
	g := newDeflateRig(new(collector), 1<<20, false)
	g.send(compressedFrame(padded(storedBlock, 2*wsproto.PaceBytes, make([]byte, 1<<20+1))))
	if !g.Closed || len(g.cutoffs) != 1 {
		t.Errorf("closed %v, with %d cutoffs", g.Closed, len(g.cutoffs))
	}
	g.Handler.Closed(nil)
}

func TestClientsLeaveTheInflationQueue(t *testing.T) {
	w, l := sessiontest.NewWorker()
	var services [4]collector
	var clients [4]*sessiontest.Tape
	var sockets [4]*Conn
	for i := range clients {
		clients[i] = new(sessiontest.Tape)
		sockets[i] = Accept(w, clients[i], costRoute(&services[i], 1<<20), &session.Upgrade{Request: session.Request{Deflate: true}})
		clients[i].Data(append(longThenShort(), masked(wsproto.OpClose, true, nil)...))
	}
	l.Turn()
	clients[0].Handler.Closed(nil) // in the middle of its message
	clients[1].Handler.Closed(nil)
	sockets[2].Close(wsproto.CodeGoingAway, "")
	for l.Turn() {
	}
	for i, want := range []int{0, 0, 0, 2} {
		if got := services[i].messages; len(got) != want || len(services[i].closed) != 1 {
			t.Errorf("client %d: messages %q, want %d; closed with %v", i, got, want, services[i].closed)
		}
	}
	clients[2].Handler.Closed(nil)
	clients[3].Handler.Closed(nil)
	if q := &stateOf(w).inflations; len(q.waiting) > 0 || q.next != nil {
		t.Errorf("%d messages are left, coroutine %v", len(q.waiting), q.next != nil)
	}
}

func TestInflationSurvivesAnUpgrade(t *testing.T) {
	service := new(collector)
	route, loop, conn := costRoute(service, 1<<20), new(looptest.Loop[session.Transport]), new(looptest.Conn)
	old := session.NewWorker(loop, 0, 0)
	ws := Accept(old, conn, route, &session.Upgrade{Request: session.Request{Deflate: true}})
	defer ws.Closed(nil)
	conn.Handler.Data(longThenShort())
	loop.Turn()
	passage := new(looptest.Passage[session.Transport])
	kept, ok := old.Snapshot(ws, passage)
	if !ok {
		t.Fatal("the WebSocket cannot be kept")
	}
	loop = new(looptest.Loop[session.Transport])
	looptest.Carried(t, kept.What).(*WebSocketSnapshot).Continue(session.NewWorker(loop, 0, 0), kept, route, passage)
	loop.Settle()
	conn = passage.Conns[0]
	if want := []string{"long", "short"}; !slices.Equal(service.messages, want) || conn.Paused {
		t.Errorf("messages %q, want %q; paused %v", service.messages, want, conn.Paused)
	}
	conn.Handler.Closed(nil)
}
