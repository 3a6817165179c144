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
