package front

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A bridge does not decode messages, but gives each side the time that a decoded WebSocket gets.
func TestBridgeWaitsOnlyForWhatIsUndelivered(t *testing.T) {
	const timeout, extraAtMost = 5 * time.Second, 30 * time.Second
	fromClient := func(op wsproto.Opcode) func(*bridge) {
		return func(b *bridge) { b.fromClient(wsproto.AppendMaskedFrame(nil, op, nil, [4]byte{})) }
	}
	request, ping, answer := fromClient(wsproto.OpText), fromClient(wsproto.OpPing), fromClient(wsproto.OpClose)
	tick := func(b *bridge) { b.fromServer(wsproto.AppendFrame(nil, wsproto.OpText, []byte("tick"))) }
	download := func(b *bridge) { b.fromServer(wsproto.AppendFrame(nil, wsproto.OpBinary, make([]byte, 400))) }
	for name, tt := range map[string]struct {
		before    func(*bridge) // 400 times
		idle      time.Duration
		answers   bool // the client does
		meanwhile func(*bridge)
		want      time.Duration
	}{
		"a frozen client behind a ticker":   {before: tick, meanwhile: tick, want: timeout},
		"a client with a download":          {before: download, want: timeout + extraAtMost},
		"a client with an old download":     {before: download, idle: time.Minute, want: timeout},
		"a client that pings":               {before: download, idle: time.Minute, meanwhile: ping, want: timeout},
		"a client that only writes":         {meanwhile: request, want: timeout},
		"a server that only writes":         {before: tick, answers: true, meanwhile: tick, want: timeout},
		"a server with requests":            {before: request, answers: true, want: timeout + extraAtMost},
		"a server with old requests":        {before: request, idle: time.Hour, answers: true, want: timeout},
		"a server that replies to old ones": {before: request, idle: time.Hour, answers: true, meanwhile: tick, want: timeout + extraAtMost},
	} {
		t.Run(name, func(t *testing.T) {
			loop := &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}
			w := session.NewWorker(loop, 0, 0)
			w.CloseTimeout = timeout
			b, client := &bridge{clientFrames: new(wsproto.Cursor), frames: passthrough{state: passOpen}}, new(looptest.Conn)
			b.join(new(w.Unlisted(new(session.Route))), client, new(looptest.Conn), true)
			for i := 0; i < 400 && tt.before != nil; i++ {
				tt.before(b)
			}
			loop.Advance(tt.idle)
			if b.closeWebSocket(wsproto.CodeGoingAway, ""); tt.answers {
				answer(b)
			}
			var waited time.Duration
			for ; !client.Closed && waited < time.Hour; waited += time.Second {
				if loop.Advance(time.Second); tt.meanwhile != nil {
					tt.meanwhile(b)
				}
				b.clientTimeout()
			}
			if (waited - tt.want).Abs() > time.Second {
				t.Errorf("cut after %v, want %v", waited, tt.want)
			}
		})
	}
}

// listedBridge returns an open relay, and a function that disconnects it and returns the record of its end.
func listedBridge(t testing.TB) (y *relay, closed func() session.Ending) {
	w := &Worker{Worker: session.NewWorker(&looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}, 0, 0)}
	y = w.newRelay()
	w.Add(y, &session.Route{Name: "chat"}, session.Relays)
	y.open, y.clientEnd.t, y.serverEnd.t = true, new(looptest.Conn), new(looptest.Conn)
	y.join(&y.Entry, y.clientEnd.t, y.serverEnd.t, true)
	y.frames.state, y.clientFrames = passOpen, new(wsproto.Cursor)
	return y, func() session.Ending {
		y.serverEnd.Closed(nil)
		y.clientEnd.Closed(nil)
		list := w.RecentlyClosed()
		if len(list) != 1 {
			t.Fatalf("%d sessions have ended", len(list))
		}
		return list[0].Ending
	}
}

func TestBridgeRecordsTheFirstCloseFrame(t *testing.T) {
	type step func(*relay)
	clientFrame, serverFrame := wsproto.AppendMaskedClose(nil, 4001, nil, [4]byte{1, 2, 3, 4}), wsproto.AppendClose(nil, 4008, []byte("quota"))
	client := func(y *relay) { y.fromClient(clientFrame) }
	server := func(y *relay) { y.fromServer(serverFrame) }
	serverPart := func(from, to int) step { return func(y *relay) { y.fromServer(serverFrame[from:to]) } }
	kick := func(y *relay) { session.Revoke(y, session.ByOperator, 4100, "kicked") }
	clientFIN := func(y *relay) { y.clientEnd.EOF() }
	loseClientPosition := func(y *relay) { y.clientFrames = nil }
	var upgrade step // The nil step stands for a binary upgrade, which keeps only the positions in the frames.

	for name, tt := range map[string]struct {
		steps  []step
		by     session.Party
		code   wsproto.Code
		reason string
	}{
		"client":                           {[]step{client, server}, session.Client, 4001, ""},
		"server":                           {[]step{server, client}, session.Backend, 4008, "quota"},
		"gateway":                          {[]step{kick, server}, session.Gateway, 4100, "kicked"},
		"kick after the client's close":    {[]step{client, kick}, session.Client, 4001, ""},
		"close in reaction to a FIN":       {[]step{clientFIN, server}, session.Client, 1006, ""},
		"no Close frame":                   {nil, session.Backend, 1006, ""},
		"half a Close frame":               {[]step{serverPart(0, 3)}, session.Backend, 0, ""},
		"close after an upgrade":           {[]step{upgrade, client}, session.Client, 4001, ""},
		"upgrade in the header":            {[]step{serverPart(0, 1), upgrade, serverPart(1, 9)}, session.Backend, 4008, "quota"},
		"upgrade in the payload":           {[]step{serverPart(0, 3), upgrade, serverPart(3, 9), client}, session.Backend, 0, ""},
		"upgrade before the answer":        {[]step{client, upgrade, server}, session.Client, 0, ""},
		"upgrade after the answer":         {[]step{client, server, upgrade}, session.Unknown, 0, ""},
		"client's frames are not followed": {[]step{loseClientPosition, upgrade, client, server}, session.Unknown, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			y, closed := listedBridge(t)
			for _, do := range tt.steps {
				if do != nil {
					do(y)
					continue
				}
				old := y
				y, closed = listedBridge(t)
				y.frames.restore(old.frames.snapshot())
				y.clientFrames = old.clientFrames
				y.restoreFirstClose()
			}
			if got := closed(); got.By != tt.by || got.Code != tt.code || got.Reason != tt.reason || !got.IsForwarded {
				t.Errorf("got %+v, want party %d, code %d and reason %q", got, tt.by, tt.code, tt.reason)
			}
		})
	}
}

// discardingConn is a connection that sends nothing.
type discardingConn struct{ *looptest.Conn }

func (discardingConn) Send([]byte) {}

// BenchmarkBridgeMessage measures a message and its echo at a bridge, without the event loop and the system calls.
func BenchmarkBridgeMessage(b *testing.B) {
	y, _ := listedBridge(b)
	y.join(&y.Entry, discardingConn{new(looptest.Conn)}, discardingConn{new(looptest.Conn)}, true)
	payload := make([]byte, 100)
	request, response := wsproto.AppendMaskedFrame(nil, wsproto.OpText, payload, [4]byte{}), wsproto.AppendFrame(nil, wsproto.OpText, payload)
	b.ReportAllocs()
	for b.Loop() {
		y.fromClient(request)
		y.fromServer(response)
	}
}
