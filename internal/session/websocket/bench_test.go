package websocket

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A sink is a tape that keeps nothing.
type sink struct{ sessiontest.Tape }

func (*sink) Send([]byte)  {}
func (*sink) Write([]byte) {}

// BenchmarkEcho is what 16 messages in one read cost beside system calls.
func BenchmarkEcho(b *testing.B) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	c := &sink{}
	s := Accept(w, c, route, &session.Upgrade{})
	in := bytes.Repeat(masked(wsproto.OpBinary, true, payload(125, 1)), 16)
	buf := make([]byte, len(in))
	b.ReportAllocs()
	for b.Loop() {
		copy(buf, in)
		s.Data(buf)
	}
}
