package websocket

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"runtime/debug"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

// A forwarder passes messages on to a channel, whole if it has an assembler. Without a channel it echoes.
type forwarder struct {
	echoService
	to       session.Channel
	assemble *session.Assembler
}

func (r *forwarder) Open(ch session.Channel, _ *session.Request) session.Receiver {
	if r.to == nil {
		r.to = ch
	}
	return r
}

func (r *forwarder) Frame(_ session.Channel, f *wsproto.Frame) {
	if r.assemble == nil {
		r.to.SendFrame(f)
	} else if p, op, ok := r.assemble.Add(f); ok {
		*f = wsproto.Frame{Op: op, Fin: true, Len: int64(len(p)), Data: p}
		r.to.SendFrame(f)
		r.assemble.Release()
	}
}

// letters returns n random letters, which compress to about half.
func letters(n int) []byte {
	random, p := rand.New(rand.NewPCG(1, 2)), make([]byte, n)
	for i := range p {
		p[i] = 'a' + byte(random.IntN(16))
	}
	return p
}

func TestLargeMessagesAllocateNothingAfterManySmallOnes(t *testing.T) {
	testkit.Slow(t)
	if underRace {
		t.Skip("the race detector makes pools drop buffers")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection empties the pools
	whole := func(p []byte) []byte { return masked(wsproto.OpBinary, true, p) }
	fragmented := func(p []byte) []byte {
		return append(masked(wsproto.OpBinary, false, p[:len(p)/3]), masked(wsproto.OpContinuation, true, p[len(p)/3:])...)
	}
	compressed := func(p []byte) []byte {
		frame := whole(wsproto.Deflate(nil, p))
		frame[0] |= 0x40 // RSV1
		return frame
	}
	repetitive := func(p []byte) []byte { return compressed(bytes.Repeat(p[:len(p)/32], 32)) }
	for _, tt := range []struct {
		name                      string
		encode                    func([]byte) []byte
		deflate, assemble, dialed bool
	}{
		{name: "in pieces", encode: whole},
		{name: "to a backend", encode: whole, dialed: true},
		{name: "in fragments", encode: fragmented, assemble: true},
		{name: "compressed on the way out", encode: whole, deflate: true},
		{name: "compressed both ways", encode: compressed, deflate: true},
		{name: "highly compressed", encode: repetitive, deflate: true},
		{name: "inflated for a backend", encode: compressed, deflate: true, dialed: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, l := sessiontest.NewWorker()
			service := new(forwarder)
			route := &session.Route{Service: service, Options: session.Options{Limits: wsproto.Limits{MaxMessage: 2 << 20}}}
			if tt.assemble {
				service.assemble = new(session.Assembler)
			}
			client := accept(w, route, &session.Upgrade{Request: session.Request{Deflate: tt.deflate}})
			defer func() { client.Handler.Closed(nil) }()
			out := client
			if tt.dialed {
				service.to, out = dialAgreed(w, l)
			}
			sender := func(size int) func() {
				wire := tt.encode(letters(size))
				read, piece := make([]byte, len(wire)), min(len(wire)/2+1, 20_000)
				return func() {
					out.Out.Reset()
					copy(read, wire) // which is unmasked in place
					for at := 0; at < len(read); at += piece {
						client.Data(read[at:min(at+piece, len(read))])
					}
					for l.Turn() { // a long compressed message takes several
					}
					if out.Out.Len() == 0 || client.Closed || client.Aborted {
						t.Fatalf("a message of %d bytes has not passed", size)
					}
				}
			}
			small := sender(32)
			for range 100_000 {
				small()
			}
			for _, size := range []int{16 << 10, 64 << 10, 1_000_000} {
				if n := testing.AllocsPerRun(10, sender(size)); n != 0 {
					t.Errorf("%v allocations for %d bytes, want 0", n, size)
				}
			}
			if cap(w.Out) > 128<<10 {
				t.Errorf("the worker keeps %d bytes of scratch memory", cap(w.Out))
			}
		})
	}
}

// dialAgreed returns a WebSocket to a backend that has agreed to the handshake, and its connection.
func dialAgreed(w *session.Worker, l *sessiontest.StillLoop) (*Conn, *sessiontest.Tape) {
	s := Dial(w, session.DialInfo{Addr: netip.MustParseAddrPort("127.0.0.1:1")}, &session.Dialing{Host: "h", Target: "/"}, "", &holder{})
	c := l.Dials[len(l.Dials)-1]
	c.Data([]byte("HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " +
		string(wsproto.AppendAccept(nil, []byte(s.extra.dialed.handshake.Key))) + "\r\n\r\n"))
	return s, c
}

// A client that announces a large frame and sends little of it holds little memory.
func TestPartialFrameHoldsAboutWhatHasArrived(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	c := upgraded(w, route)
	c.Data(masked(wsproto.OpBinary, true, letters(maxHeld))[:100])
	if held := cap(c.Handler.(*Conn).heldBytes()); held > 400 {
		t.Errorf("%d bytes are held for 100 that have arrived", held)
	}
}
