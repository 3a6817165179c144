package session

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// A sink is a tape that keeps nothing.
type sink struct{ tape }

func (*sink) Send([]byte)  {}
func (*sink) Write([]byte) {}

// BenchmarkEcho is what 16 messages in one read cost beside system calls.
func BenchmarkEcho(b *testing.B) {
	w, _ := newTestWorker()
	route, _ := echoRoute()
	c := &sink{}
	s := w.Accept(c, route, &Upgrade{})
	in := bytes.Repeat(masked(wsproto.OpBinary, true, payload(125, 1)), 16)
	buf := make([]byte, len(in))
	b.ReportAllocs()
	for b.Loop() {
		copy(buf, in)
		s.Data(buf)
	}
}
