package front

import (
	"bytes"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A laggingConn has a peer that may not have received everything.
type laggingConn struct {
	looptest.Conn
	isBehind bool
}

func (c *laggingConn) Sending() bool { return c.isBehind }

// A bridgedPeer is one side of a bridge under test.
type bridgedPeer struct {
	laggingConn
	party session.Party
	frame func(op wsproto.Opcode) []byte
	write func([]byte)
}

func (p *bridgedPeer) send(ops ...wsproto.Opcode) {
	for _, op := range ops {
		p.write(p.frame(op))
	}
}

// warningBy runs fn, and returns what that has sent to p.
func (p *bridgedPeer) warningBy(fn func()) string {
	p.Out.Reset()
	fn()
	switch {
	case p.Resets:
		return "reset"
	case bytes.HasPrefix(p.Out.Bytes(), []byte{finBit | byte(wsproto.OpPong)}) && (p.Out.Bytes()[1]&maskBit != 0) == (p.party == session.Backend):
		return "pong"
	}
	return p.Text()
}

func newBridgedPeers(route *session.Route) (b *bridge, loop *looptest.Loop[session.Transport], client, server *bridgedPeer) {
	loop = &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}
	w := session.NewWorker(loop, 0, 0)
	w.CloseTimeout = 5 * time.Second
	b = &bridge{clientFrames: new(wsproto.Cursor), frames: passthrough{state: passOpen}}
	payload := []byte{3, 232}
	client = &bridgedPeer{party: session.Client, write: b.fromClient}
	client.frame = func(op wsproto.Opcode) []byte { return wsproto.AppendMaskedFrame(nil, op, payload, [4]byte{}) }
	server = &bridgedPeer{party: session.Backend, write: b.fromServer}
	server.frame = func(op wsproto.Opcode) []byte { return wsproto.AppendFrame(nil, op, payload) }
	b.join(new(w.Unlisted(route)), client, server, true)
	return b, loop, client, server
}

func TestBridgeTellsAFailureFromAnAnswer(t *testing.T) {
	const message, closeFrame = wsproto.OpBinary, wsproto.OpClose
	closes := func(stays, _ *bridgedPeer) { stays.send(message, closeFrame) }
	for name, tt := range map[string]struct {
		before func(stays, leaves *bridgedPeer)
		err    error
		want   string
	}{
		"a FIN as the answer":          {before: closes},
		"a reset":                      {before: closes, err: syscall.ECONNRESET, want: "pong"},
		"a FIN with bytes unreceived":  {before: func(s, l *bridgedPeer) { closes(s, l); l.isBehind = true }, want: "pong"},
		"a FIN before the Close frame": {before: func(s, _ *bridgedPeer) { s.send(message) }, want: "pong"},
		"a reset within a frame":       {before: func(s, l *bridgedPeer) { closes(s, l); l.write(l.frame(message)[:3]) }, err: syscall.ECONNRESET, want: "reset"},
		"a reset behind the answer":    {before: func(s, l *bridgedPeer) { closes(s, l); l.send(closeFrame) }, err: syscall.ECONNRESET},
		"nothing to confirm":           {before: func(s, _ *bridgedPeer) { s.send(closeFrame) }, err: syscall.ECONNRESET},
	} {
		for _, leaver := range []session.Party{session.Client, session.Backend} {
			b, _, stays, leaves := newBridgedPeers(new(session.Route))
			if leaver == session.Client {
				stays, leaves = leaves, stays
			}
			tt.before(stays, leaves)
			want := tt.want
			if leaver == session.Backend && !b.hasClientClosed() { // an ordinary client sees no more than the end
				want = ""
			}
			if got := stays.warningBy(func() { b.sideEnded(leaver, tt.err) }); got != want {
				t.Errorf("%s from the %v: got %q, want %q", name, leaver, got, want)
			}
		}
	}
}

func TestBridgeReportsItsTimeoutsAsFailures(t *testing.T) {
	for _, timeout := range []string{"close", "inactivity"} {
		route := new(session.Route)
		route.Options.Inactivity = 4 * time.Second
		b, loop, client, server := newBridgedPeers(route)
		server.send(wsproto.OpBinary)
		if timeout == "close" {
			b.closeWebSocket(wsproto.CodeGoingAway, "")
		}
		b.watchSilence()
		got := server.warningBy(func() {
			for i := 0; i < 100 && !client.Closed; i++ {
				if loop.Advance(time.Second); timeout == "close" {
					b.clientTimeout()
				}
			}
		})
		if got != "pong" || !server.Closed {
			t.Errorf("%s timeout: got %q, closed %v; want a pong and a FIN", timeout, got, server.Closed)
		}
	}
}

func TestKickDoesNotAnswerTheServer(t *testing.T) {
	b, _, _, server := newBridgedPeers(new(session.Route))
	server.send(wsproto.OpBinary, wsproto.OpClose)
	code := b.cutOffClient(wsproto.CodeNormal, "")
	var sent wsproto.Cursor
	sent.Skip(server.Out.Bytes())
	if frame := server.Out.Bytes(); !sent.SawClose() || frame[7]^frame[3] != byte(wsproto.CodeGoingAway&0xff) || code != wsproto.CodeNormal {
		t.Errorf("the server got % x and the client %v, want 1001 and 1000", frame, code)
	}
}

func TestKickDoesNotAnswerTheClient(t *testing.T) {
	b, _, client, _ := newBridgedPeers(new(session.Route))
	client.send(wsproto.OpClose)
	if code := b.cutOffClient(wsproto.CodeNormal, ""); code != wsproto.CodeGoingAway {
		t.Errorf("the client gets %v, want 1001: its server has the client's own Close frame", code)
	}
}
