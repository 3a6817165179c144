package front

import (
	"bytes"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A sink is a tape that keeps nothing.
type sink struct{ tape }

func (*sink) Write([]byte) {}
func (*sink) Send([]byte)  {}
func (*sink) Lend([]byte)  {}

// BenchmarkEvents is what a burst of 8 messages to 1,000 event streams costs beside system calls, without and with the
// names of places.
func BenchmarkEvents(b *testing.B) {
	w, _ := newTestWorker()
	route, _ := eventsRoute()
	p := &Port{}
	p.Routes.Store(&Routes{Router: oneRoute{route}})
	for range 1000 {
		w.Open(new(sink), p).Data([]byte("GET /sse HTTP/1.1\r\n" + host + "\r\n"))
	}
	payload := bytes.Repeat([]byte("x"), 125)
	name := "abcdefghijklmnopqrstuvwxyz"
	for _, c := range []struct {
		name   string
		places *session.Positions
	}{
		{"plain", nil},
		{"resume", &session.Positions{IDs: []string{name, name, name, name, name, name, name, name}}},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				m := &session.Shared{Positions: c.places}
				for range 8 {
					m.Add(wsproto.OpText, payload)
				}
				for _, s := range eventStreams(w) {
					s.SendShared(m)
				}
			}
		})
	}
}
