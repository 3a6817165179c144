package broadcast

import (
	"fmt"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A sink is a connection that keeps nothing.
type sink struct{ looptest.Conn }

func (*sink) Write([]byte) {}
func (*sink) Send([]byte)  {}
func (*sink) Lend([]byte)  {}

// BenchmarkBurst is what a burst of 8 messages to 1,000 WebSockets costs beside system calls. Event streams are in
// package front.
func BenchmarkBurst(b *testing.B) {
	resume := Resume{Bytes: 16 << 20, Skew: 50 * time.Millisecond} // so that places soon have names
	for _, c := range []struct {
		name   string
		resume Resume
		client session.Upgrade
	}{
		{"plain", Resume{}, session.Upgrade{}},
		{"compressed", Resume{}, session.Upgrade{Request: session.Request{Deflate: true}}},
		{"resume", resume, session.Upgrade{}},
		{"resume-marked", resume, session.Upgrade{Request: session.Request{Since: []byte{}}}},
		{"resume-compressed", resume, session.Upgrade{Request: session.Request{Deflate: true}}},
	} {
		b.Run(c.name, func(b *testing.B) {
			r := newRig(nil, 1, Options{Resume: c.resume})
			route := &session.Route{Service: r.s}
			for range 1000 {
				client := c.client
				websocket.Accept(r.workers[0], new(sink), route, &client)
			}
			from, n := flow{wake: func() {}}, 0
			b.ReportAllocs()
			for b.Loop() {
				p := new(parcel)
				for range 8 {
					n++
					p.Add(wsproto.OpText, fmt.Appendf(nil, `{"symbol":"EURUSD","bid":1.0832,"ask":1.0834,"venue":"Frankfurt","session":"continuous","currency":"USD","number":%9d}`, n))
				}
				r.s.publish(p, &from)
				r.settle()
			}
		})
	}
}
