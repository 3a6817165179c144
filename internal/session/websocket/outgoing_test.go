package websocket

import (
	"bytes"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wsx"
)

// A holder keeps its channel, for the test to send on.
type holder struct {
	session.Terminal
	ch     session.Channel
	closed []wsproto.Code
}

func (h *holder) Open(ch session.Channel, _ *session.Request) session.Receiver { h.ch = ch; return h }
func (h *holder) Connected(ch session.Channel)                                 { h.ch = ch }
func (h *holder) Frame(session.Channel, *wsproto.Frame)                        {}
func (h *holder) Drained(session.Channel)                                      {}
func (h *holder) Closed(_ session.Channel, c wsproto.Code, reason []byte) {
	h.closed = append(h.closed, c)
}

// chunk is p[from:to] of a binary frame with payload p.
func chunk(p []byte, from, to int) *wsproto.Frame {
	return &wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: int64(len(p)), Off: int64(from), Data: bytes.Clone(p[from:to])}
}

// A leg is one end of a proxied conversation in a test: what it hears, what it
// is sent, and its outgoing bytes as frames.
type leg struct {
	*sessiontest.Tape
	*holder
	w      *session.Worker
	l      *sessiontest.StillLoop
	limits wsproto.Limits
	client bool // we are the client: frames to us are plain, ours masked
}

func nearLeg(t *testing.T, inactivity time.Duration) *leg {
	w, l := sessiontest.NewWorker()
	h := &holder{}
	route, _ := echoRoute()
	route.Service = h
	route.Options.Inactivity = inactivity
	c := upgraded(w, route)
	return &leg{Tape: c, holder: h, w: w, l: l, limits: wsproto.Limits{MaxMessage: -1, Client: true}}
}

func farLeg(t *testing.T, inactivity time.Duration) *leg {
	t.Helper()
	w, l := sessiontest.NewWorker()
	h := &holder{}
	s := Dial(w, session.DialInfo{Addr: netip.MustParseAddrPort("127.0.0.1:1")},
		&session.Dialing{Host: "b", Target: "/", Inactivity: inactivity}, "", h)
	c := l.Dials[0]
	c.Take()
	c.Data([]byte("HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " +
		string(wsproto.AppendAccept(nil, []byte(s.extra.dialed.handshake.Key))) + "\r\n\r\n"))
	if h.ch == nil {
		t.Fatal("not connected")
	}
	return &leg{Tape: c, holder: h, w: w, l: l, limits: wsproto.Limits{MaxMessage: -1}, client: true}
}

// says feeds a frame of the peer's.
func (g *leg) says(op wsproto.Opcode, payload string) {
	if g.client {
		g.Data(plain(op, true, []byte(payload)))
	} else {
		g.Data(masked(op, true, []byte(payload)))
	}
}

// heard decodes what the peer has been sent.
func (g *leg) heard(t *testing.T) (frames []wsproto.Frame) {
	t.Helper()
	var d wsproto.Decoder
	for p := g.Take(); len(p) > 0; {
		var f wsproto.Frame
		n, ok, err := d.Next(p, &g.limits, &f)
		if err != nil || !ok {
			t.Fatalf("behind %d frames: %v, %d bytes left", len(frames), err, len(p))
		}
		frames, p = append(frames, f), p[n:]
	}
	return frames
}

var bothLegs = []struct {
	name string
	open func(*testing.T, time.Duration) *leg
}{{"client", nearLeg}, {"back end", farLeg}}

// TestControlBetweenFrames: a Ping and Pongs that are due inside a frame that
// is sent in chunks wait for its end; of the Pongs the latest is enough.
func TestControlBetweenFrames(t *testing.T) {
	p := payload(100_000, 1)
	for _, side := range bothLegs {
		t.Run(side.name, func(t *testing.T) {
			g := side.open(t, 2*time.Second)
			g.ch.SendFrame(chunk(p, 0, 60_000))
			g.says(wsproto.OpPing, "one")
			g.l.Time = g.l.Time.Add(time.Second)
			g.Handler.Timeout()
			g.ch.SendFrame(chunk(p, 60_000, 99_999))
			g.says(wsproto.OpPing, "two")
			g.ch.SendFrame(chunk(p, 99_999, 100_000))
			g.says(wsproto.OpPing, "three")
			g.ch.SendFrame(chunk(p, 0, 100_000))
			got := g.heard(t)
			if len(got) != 5 {
				t.Fatalf("%d frames, want 5: %v", len(got), got)
			}
			if !bytes.Equal(got[0].Data, p) || !bytes.Equal(got[4].Data, p) {
				t.Error("a payload differs from what was sent")
			}
			for i, want := range []struct {
				op   wsproto.Opcode
				data string
			}{{wsproto.OpPing, ""}, {wsproto.OpPong, "two"}, {wsproto.OpPong, "three"}} {
				if f := got[i+1]; f.Op != want.op || string(f.Data) != want.data {
					t.Errorf("frame %d: opcode %d %q, want %d %q", i+1, f.Op, f.Data, want.op, want.data)
				}
			}
		})
	}
}

// TestCloseInsideAFrame ends the connection without a Close frame, if the
// rest of the frame will not come.
func TestCloseInsideAFrame(t *testing.T) {
	p := payload(100_000, 1)
	for _, side := range bothLegs {
		for _, tt := range []struct {
			name string
			end  func(*leg)
			code wsproto.Code
		}{
			{"ours", func(g *leg) { g.ch.Close(wsproto.CodeGoingAway, "") }, wsproto.CodeAbnormal},
			{"a fault", func(g *leg) { g.Data([]byte{0x83, 0x80}) }, 0},
		} {
			t.Run(side.name+"/"+tt.name, func(t *testing.T) {
				g := side.open(t, 0)
				g.ch.SendFrame(chunk(p, 0, 60_000))
				g.Take()
				tt.end(g)
				g.ch.SendFrame(chunk(p, 60_000, 100_000))
				g.says(wsproto.OpPing, "late")
				if b := g.Take(); len(b) > 0 || !g.Tape.Closed {
					t.Fatalf("closed %v, wrote % .20x", g.Tape.Closed, b)
				}
				g.Handler.Closed(nil)
				if len(g.holder.closed) != 1 || tt.code != 0 && g.holder.closed[0] != tt.code {
					t.Errorf("service told %v, want %v", g.holder.closed, tt.code)
				}
			})
		}
	}
}

// TestFrameInsideAFrame: a service that begins a frame before the last has
// ended, or goes on with one that it never began, loses the connection.
func TestFrameInsideAFrame(t *testing.T) {
	p := payload(100, 1)
	for _, side := range bothLegs {
		for name, send := range map[string]func(session.Channel){
			"inside": func(ch session.Channel) { ch.SendFrame(chunk(p, 0, 50)); ch.SendFrame(chunk(p, 0, 100)) },
			"shared": func(ch session.Channel) {
				var m session.Shared
				m.Add(wsproto.OpText, []byte("x"))
				ch.SendFrame(chunk(p, 0, 50))
				ch.SendShared(&m)
			},
			"headless": func(ch session.Channel) { ch.SendFrame(chunk(p, 50, 100)) },
		} {
			t.Run(side.name+"/"+name, func(t *testing.T) {
				g := side.open(t, 0)
				g.Take()
				send(g.ch)
				if n := len(g.Take()); !g.Aborted || n > 60 {
					t.Errorf("aborted %v, wrote %d bytes", g.Aborted, n)
				}
			})
		}
	}
}

// TestEchoStalls: an inactivity Ping does not fall into the echo of a frame
// that the client sends slowly.
func TestEchoStalls(t *testing.T) {
	w, l := sessiontest.NewWorker()
	route, _ := echoRoute()
	route.Options.Inactivity = 2 * time.Second
	c := upgraded(w, route)
	p := payload(100_000, 3)
	in := masked(wsproto.OpBinary, true, p)
	c.Data(bytes.Clone(in[:80_000]))
	l.Time = l.Time.Add(time.Second)
	c.Handler.Timeout()
	c.Data(bytes.Clone(in[80_000:]))
	want := append(plain(wsproto.OpBinary, true, p), 0x89, 0)
	if got := c.Take(); !bytes.Equal(got, want) {
		t.Fatalf("%d bytes that end in % x, want the echo and a Ping behind it", len(got), got[len(got)-4:])
	}
}

// TestUnpinged: a client that cannot be pinged because a back end stalls inside
// a frame is not given up; one that does not read is.
func TestUnpinged(t *testing.T) {
	p := payload(100_000, 1)
	for _, over := range []bool{false, true} {
		g := nearLeg(t, 2*time.Second)
		g.ch.SendFrame(chunk(p, 0, 80_000))
		g.Take()
		g.IsOver = over
		for range 6 {
			g.l.Time = g.l.Time.Add(time.Second)
			g.Handler.Timeout()
		}
		if g.Tape.Closed != over || g.Out.Len() > 0 {
			t.Fatalf("over %v: closed %v, wrote % x", over, g.Tape.Closed, g.Take())
		}
		if over {
			continue
		}
		g.ch.SendFrame(chunk(p, 80_000, 100_000))
		if b := g.Take(); !bytes.HasSuffix(b, []byte{p[99_999], 0x89, 0}) {
			t.Fatalf("behind the frame: % x, want a Ping", b[len(b)-4:])
		}
		g.l.Time = g.l.Time.Add(2 * time.Second)
		g.Handler.Timeout()
		if !g.Tape.Closed {
			t.Fatal("silence after the Ping was not the end")
		}
	}
}

// TestNativePingWithExtension: native and emulated control frames alike wait
// for the frame under way.
func TestNativePingWithExtension(t *testing.T) {
	g := nearLeg(t, 0)
	ws := g.ch.(*Conn)
	ws.ensureExtra().ext = &extension{granted: wsx.Extensions{PingPong: true}}
	p := payload(100_000, 9)
	g.ch.SendFrame(chunk(p, 0, 60_000))
	g.says(wsproto.OpPing, "native")
	g.says(wsproto.OpText, wsx.PingPayload)
	g.ch.SendFrame(chunk(p, 60_000, 100_000))
	got := g.heard(t)
	if len(got) != 3 || !bytes.Equal(got[0].Data, p) {
		t.Fatalf("%d frames, want the message whole and two Pongs", len(got))
	}
	if got[1].Op == wsproto.OpPong {
		got[1], got[2] = got[2], got[1]
	}
	if string(got[1].Data) != wsx.PongPayload || got[2].Op != wsproto.OpPong || string(got[2].Data) != "native" {
		t.Errorf("behind the message: %v", got[1:])
	}
}

// TestChunkAllocations: a frame in chunks costs nothing to follow, with a Pong
// owed behind it.
func TestChunkAllocations(t *testing.T) {
	g := nearLeg(t, 0)
	p := payload(100_000, 1)
	a, b := chunk(p, 0, 60_000), chunk(p, 60_000, 100_000)
	ping := masked(wsproto.OpPing, true, []byte("ping"))
	buf := make([]byte, len(ping))
	g.Out.Grow(1 << 20)
	n := testing.AllocsPerRun(100, func() {
		g.ch.SendFrame(a)
		copy(buf, ping)
		g.Data(buf)
		g.ch.SendFrame(b)
		g.Out.Reset()
		g.l.Time = g.l.Time.Add(time.Second)
	})
	if n != 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}

// TestBusyBackEndMayClose: a back end that had much to say when we closed is heard out
// until it closes too, or its time is up.
func TestBusyBackEndMayClose(t *testing.T) {
	g := farLeg(t, 0)
	g.ch.Close(wsproto.CodeNormal, "")
	for range 510 {
		g.says(wsproto.OpText, "tick")
	}
	g.says(wsproto.OpClose, "\x03\xe8")
	if g.Aborted || !g.Tape.Closed {
		t.Errorf("aborted %v, closed %v", g.Aborted, g.Tape.Closed)
	}
}

// A relay forwards what a client sends to a backend.
type relay struct {
	echoService
	to session.Dialed
}

func (r *relay) Open(session.Channel, *session.Request) session.Receiver { return r }
func (r *relay) Frame(_ session.Channel, f *wsproto.Frame)               { Forward(r.to, f) }

// Forward masks in the buffer that the client's frames lie in, wherever the reads cut them.
func TestForwardedFramesReachTheBackendIntact(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	w, l := sessiontest.NewWorker()
	far, backend := dialAgreed(w, l)
	client := upgraded(w, &session.Route{Service: &relay{to: far}})
	backend.Take()
	var wire, want []byte
	for i, size := range []int{0, 1, smallWrite, smallWrite + 1, session.LargePayload - 1, session.LargePayload, 3, maxHeld, maxHeld + 1, 100_001, 5} {
		p := payload(size, byte(i))
		wire, want = append(wire, masked(wsproto.OpBinary, true, p)...), append(want, p...)
	}
	for range 200 {
		for rest := bytes.Clone(wire); len(rest) > 0; {
			n := min(len(rest), 1+random.IntN(1<<random.IntN(18)))
			client.Data(rest[:n])
			rest = rest[n:]
		}
		var decoder wsproto.Decoder
		var got []byte
		for sent := backend.Take(); len(sent) > 0; {
			var f wsproto.Frame
			n, ok, err := decoder.Next(sent, &wsproto.Limits{}, &f)
			if !ok || err != nil {
				t.Fatalf("no frame after %d bytes: %v", len(got), err)
			}
			got, sent = append(got, f.Data...), sent[n:]
		}
		if !bytes.Equal(got, want) {
			t.Fatalf("the backend has %d bytes that differ from the %d sent", len(got), len(want))
		}
	}
}

// A system call costs more than a copy, so only the last frame of a read leaves without one.
func TestLargeFramesOfOneReadShareASend(t *testing.T) {
	w, l := sessiontest.NewWorker()
	far, backend := dialAgreed(w, l)
	client := upgraded(w, &session.Route{Service: &relay{to: far}})
	before := backend.Sends
	client.Data(bytes.Repeat(masked(wsproto.OpBinary, true, payload(session.LargePayload, 0)), 4))
	if n := backend.Sends - before; n != 1 {
		t.Errorf("%d sends, want 1", n)
	}
}

func TestSendFrameToABackendLeavesItsDataAlone(t *testing.T) {
	far, _ := dialAgreed(sessiontest.NewWorker())
	p := payload(session.LargePayload, 0)
	far.SendFrame(&wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: session.LargePayload, Data: p})
	if !bytes.Equal(p, payload(session.LargePayload, 0)) {
		t.Error("the data has changed")
	}
}
