package proxy

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A callLog is a client's connection that records how it is written to.
type callLog struct {
	looptest.Conn
	calls []string
}

func (c *callLog) Write([]byte) { c.calls = append(c.calls, "Write") }
func (c *callLog) Send([]byte)  { c.calls = append(c.calls, "Send") }

// A wholeReader delivers whole reads, as a socket does.
type wholeReader struct{ *looptest.Conn }

func (wholeReader) DeliversWholeReads() bool { return true }

// A socketLoop dials such connections.
type socketLoop struct{ session.Loop }

func (l socketLoop) Dial(to session.DialInfo, open func(session.Transport) session.Handler) {
	l.Loop.Dial(to, func(t session.Transport) session.Handler { return open(wholeReader{t.(*looptest.Conn)}) })
}

// The frames of one read share a system call, which is made early only if no other frame can follow in that turn.
func TestOnlyTheLastFrameOfATurnSkipsTheQueue(t *testing.T) {
	for name, tt := range map[string]struct {
		isSocket bool
		want     []string
	}{
		"from a socket": {true, []string{"Write", "Write", "Send"}},
		"from a stream": {false, []string{"Write", "Write", "Write"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b", Target: "/"}}}})
			if tt.isSocket {
				r.w.Loop = socketLoop{r.w.Loop}
			}
			near := new(callLog)
			websocket.Accept(r.w, near, &session.Route{Service: r.s}, new(session.Upgrade))
			far := r.last(1)
			shaken(t, far)
			far.Handler.Data(bytes.Repeat(wsproto.AppendFrame(nil, wsproto.OpText, []byte("hello")), 3))
			if !slices.Equal(near.calls, tt.want) {
				t.Errorf("got %v, want %v", near.calls, tt.want)
			}
		})
	}
}
