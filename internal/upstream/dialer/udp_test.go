package dialer

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// heard collects what a back end says.
type heard struct{ data []string }

func (h *heard) Data(p []byte) { h.data = append(h.data, string(p)) }
func (h *heard) EOF()          {}
func (h *heard) Drained()      {}
func (h *heard) Timeout()      {}
func (h *heard) Closed(error)  {}

// A back end whose client has not caught up is not read from after a reload either.
func TestUDPBackEndHeldUp(t *testing.T) {
	ip := freeport.Loopback("127.0.0.70")
	back, err := net.ListenPacket("udp", ip+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer back.Close()
	e, err := engine.New(engine.Options{Loops: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Stop(context.Background())
	l, h := e.Loop(0), new(heard)
	onLoop := func(fn func()) {
		done := make(chan struct{})
		l.Post(func() { defer close(done); fn() })
		<-done
	}
	var next session.Transport
	onLoop(func() {
		var b *UDPConn
		open := func(at session.Transport) session.Handler { b = at.(*UDPConn); return h }
		Dial(l, session.DialInfo{Addr: back.LocalAddr().(*net.UDPAddr).AddrPort(), Path: &Path{Network: UDP}}, open)
		b.Send([]byte("hello"))
		b.Pause()
		k, ok := b.Keep()
		if !ok {
			t.Error("not kept")
		}
		b.watch.Stop()
		ResumeUDP(b.loop, k, func(at session.Transport) session.Handler { next = at; return h })
	})
	defer onLoop(func() { next.Close() })
	_, from, err := back.ReadFrom(make([]byte, 10))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := back.WriteTo([]byte("too early"), from); err != nil {
		t.Fatal(err)
	}
	onLoop(func() {}) // what has come is seen before what is posted
	onLoop(func() {
		if len(h.data) > 0 {
			t.Errorf("heard %q while nobody could take it", h.data)
		}
		next.Resume()
	})
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		arrived := false
		onLoop(func() { arrived = len(h.data) == 1 })
		if arrived {
			return
		}
		if time.Now().After(end) {
			t.Fatal("the datagram does not arrive")
		}
	}
}
