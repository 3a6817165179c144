package proxy

import (
	"bytes"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// Sixteen messages in one read, from a client to its back end and the other way.
func BenchmarkBurst(b *testing.B) {
	payload := bytes.Repeat([]byte("x"), 125)
	var up, down []byte
	for range 16 {
		up = wsproto.AppendMaskedFrame(up, wsproto.OpBinary, payload, [4]byte{1, 2, 3, 4})
		down = append(wsproto.AppendHeader(down, wsproto.OpBinary, true, false, 125), payload...)
	}
	t := new(testing.T)
	r := newRig(t, Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b", Target: "/"}}}})
	near := new(looptest.Conn)
	websocket.Accept(r.w, near, &session.Route{Service: r.s}, new(session.Upgrade))
	far := r.last(1)
	shaken(t, far)
	for _, to := range []struct {
		name string
		conn *looptest.Conn
		says []byte
	}{{"up", near, up}, {"down", far, down}} {
		b.Run(to.name, func(b *testing.B) {
			b.ReportAllocs()
			read := make([]byte, len(to.says))
			for b.Loop() {
				copy(read, to.says)
				to.conn.Handler.Data(read)
				near.Out.Reset()
				far.Out.Reset()
			}
			if to.conn.Closed || to.conn.Aborted {
				b.Fatal("closed")
			}
		})
	}
}

// A client comes, gets its back end, and leaves.
func BenchmarkClient(b *testing.B) {
	l := &loop{Time: time.Unix(1e9, 0)}
	w := session.NewWorker(l, 0, 0)
	s := New(Options{Targets: []Target{{Addrs: addrs(backEnd)}, {Addrs: addrs("127.0.0.1:7000")}}})
	ch, o := &recorder{Stub: sessiontest.NewStub(w), w: w}, new(session.Request)
	b.ReportAllocs()
	for b.Loop() {
		l.Dials = l.Dials[:0]
		recv := s.Open(ch, o)
		far := l.Dials[0]
		far.Connect()
		recv.Closed(ch, wsproto.CodeNormal, nil)
		far.Handler.Closed(nil)
	}
}
