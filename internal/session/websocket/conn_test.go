package websocket

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

func echoRoute() (*session.Route, *echoService) {
	e := &echoService{}
	return &session.Route{Accept: "ws://localhost:8001/echo", Path: "/echo", Service: e}, e
}

func payload(n int, seed byte) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i) + seed
	}
	return b
}

// TestEchoOneReadOneWrite holds that any number of small messages that arrive
// together are answered by one send, in place.
func TestEchoOneReadOneWrite(t *testing.T) {
	for _, n := range []int{0, 1, 125, 126, 4096} {
		for _, count := range []int{1, 2, 3, 10} {
			t.Run(fmt.Sprintf("%dx%d", count, n), func(t *testing.T) {
				w, _ := sessiontest.NewWorker()
				route, _ := echoRoute()
				c := upgraded(w, route)
				var in, want []byte
				for i := range count {
					in = append(in, masked(wsproto.OpBinary, true, payload(n, byte(i)))...)
					want = append(want, plain(wsproto.OpBinary, true, payload(n, byte(i)))...)
				}
				c.Data(in)
				if got := c.Take(); !bytes.Equal(got, want) {
					t.Fatalf("echo of %d x %d bytes differs: got %d bytes, want %d", count, n, len(got), len(want))
				}
				if c.Sends != 1 && n > 0 {
					t.Errorf("%d sends, want 1", c.Sends)
				}
			})
		}
	}
}

// TestEchoEverySplit feeds a conversation whole, in two pieces cut at every
// position, and byte by byte: the answer is the same.
func TestEchoEverySplit(t *testing.T) {
	var in, want []byte
	add := func(op, answer wsproto.Opcode, fin bool, p []byte) {
		in = append(in, masked(op, fin, p)...)
		want = append(want, plain(answer, fin, p)...)
	}
	add(wsproto.OpText, wsproto.OpText, true, []byte("Hello"))
	add(wsproto.OpText, wsproto.OpText, false, []byte("frag\xc3"))
	add(wsproto.OpPing, wsproto.OpPong, true, []byte("p"))
	add(wsproto.OpContinuation, wsproto.OpContinuation, true, []byte("\xa9"))
	add(wsproto.OpBinary, wsproto.OpBinary, true, payload(126, 3))
	add(wsproto.OpBinary, wsproto.OpBinary, true, nil)
	add(wsproto.OpBinary, wsproto.OpBinary, true, payload(300, 9))
	in = append(in, masked(wsproto.OpClose, true, []byte{3, 0xE8})...)
	want = append(want, 0x88, 2, 3, 0xE8)

	feed := func(name string, cuts ...int) {
		w, _ := sessiontest.NewWorker()
		route, e := echoRoute()
		c := upgraded(w, route)
		at := 0
		for _, cut := range append(cuts, len(in)) {
			c.Data(bytes.Clone(in[at:cut]))
			at = cut
		}
		if got := c.Take(); !bytes.Equal(got, want) {
			t.Fatalf("%s: got % x\nwant % x", name, got, want)
		}
		if !c.Closed || len(e.closed) != 1 || e.closed[0] != wsproto.CodeNormal {
			t.Fatalf("%s: closed %v, service told %v", name, c.Closed, e.closed)
		}
	}
	feed("whole")
	for i := 1; i < len(in); i++ {
		feed(fmt.Sprintf("cut at %d", i), i)
	}
	var all []int
	for i := 1; i < len(in); i++ {
		all = append(all, i)
	}
	feed("byte by byte", all...)
}

// TestEchoLargeFrames sends frames around and above what is held whole, cut
// at random places.
func TestEchoLargeFrames(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 60 {
		w, _ := sessiontest.NewWorker()
		route, _ := echoRoute()
		route.Options.Limits.MaxMessage = 1 << 20
		c := upgraded(w, route)
		var in, want []byte
		for range 1 + rng.IntN(6) {
			n := []int{0, 10, 125, 4000, 9000, 65535, 65536, 65537, 200000}[rng.IntN(9)]
			p := payload(n, byte(n))
			in = append(in, masked(wsproto.OpBinary, true, p)...)
			want = append(want, plain(wsproto.OpBinary, true, p)...)
		}
		for at := 0; at < len(in); {
			end := min(at+1+rng.IntN(64<<10), len(in))
			c.Data(bytes.Clone(in[at:end]))
			at = end
		}
		if got := c.Take(); !bytes.Equal(got, want) {
			t.Fatalf("round %d: got %d bytes, want %d", round, len(got), len(want))
		}
	}
}

func TestFailures(t *testing.T) {
	tests := []struct {
		name string
		in   []byte
		want []byte
	}{
		{"unmasked frame", plain(wsproto.OpText, true, []byte("x")), []byte{0x88, 2, 3, 0xEA}},
		{"reserved opcode", []byte{0x83, 0x80, 0, 0, 0, 0}, []byte{0x88, 2, 3, 0xEA}},
		{"reserved bit", []byte{0xC1, 0x80, 0, 0, 0, 0}, []byte{0x88, 2, 3, 0xEA}},
		{"bad text", masked(wsproto.OpText, true, []byte("a\xff")), []byte{0x88, 2, 3, 0xEF}},
		{"too big", masked(wsproto.OpBinary, true, make([]byte, 101)), []byte{0x88, 2, 3, 0xF1}},
		{"close with one byte", masked(wsproto.OpClose, true, []byte{3}), []byte{0x88, 2, 3, 0xEA}},
		{"empty close", masked(wsproto.OpClose, true, nil), []byte{0x88, 0}},
		{"close with reason", masked(wsproto.OpClose, true, []byte("\x0f\xa0bye")), []byte("\x88\x05\x0f\xa0bye")},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w, _ := sessiontest.NewWorker()
			route, e := echoRoute()
			route.Options.Limits.MaxMessage = 100
			c := upgraded(w, route)
			c.Data(bytes.Clone(tt.in))
			if got := c.Take(); !bytes.Equal(got, tt.want) {
				t.Errorf("got % x, want % x", got, tt.want)
			}
			if !c.Closed || len(e.closed) != 1 {
				t.Errorf("closed %v, service told %d times", c.Closed, len(e.closed))
			}
			c.Data(masked(wsproto.OpText, true, []byte("late")))
			if c.Out.Len() > 0 {
				t.Errorf("data after the end was answered")
			}
			c.Handler.Closed(nil)
			if len(e.closed) != 1 || w.Count() != 0 {
				t.Errorf("service told %d times, %d sessions left", len(e.closed), w.Count())
			}
		})
	}
}

func TestServerClose(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, e := echoRoute()
	c := upgraded(w, route)
	w.CloseSome(10, wsproto.CodeGoingAway)
	if got, want := c.Take(), []byte{0x88, 2, 3, 0xE9}; !bytes.Equal(got, want) {
		t.Fatalf("got % x, want % x", got, want)
	}
	c.Data(masked(wsproto.OpText, true, []byte("ignored")))
	if c.Out.Len() > 0 || c.Closed {
		t.Fatalf("data after our Close was not ignored")
	}
	c.Data(masked(wsproto.OpClose, true, []byte{3, 0xE9}))
	if !c.Closed || c.Out.Len() > 0 || len(e.closed) != 1 {
		t.Fatalf("peer's Close: closed %v, %d bytes written, service told %v", c.Closed, c.Out.Len(), e.closed)
	}
}

func TestServerCloseTimeout(t *testing.T) {
	w, l := sessiontest.NewWorker()
	route, _ := echoRoute()
	c := upgraded(w, route)
	w.CloseSome(1, wsproto.CodeGoingAway)
	if waited := waitForCut(c, l, func() {}); waited != 5*time.Second {
		t.Errorf("cut after %v, want 5s", waited)
	}
}

func TestSlowReaderIsNotReadFrom(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	c := upgraded(w, route)
	c.IsOver = true
	c.Data(masked(wsproto.OpText, true, []byte("x")))
	if !c.Paused {
		t.Fatal("reading goes on though the client does not read")
	}
	c.Take()
	c.Data(masked(wsproto.OpPing, true, nil))
	if c.Out.Len() > 0 {
		t.Fatal("pong queued for a client that does not read")
	}
	c.IsOver = false
	c.Handler.Drained()
	if c.Paused {
		t.Fatal("reading does not go on after the queue drained")
	}
}

func TestInactivity(t *testing.T) {
	w, l := sessiontest.NewWorker()
	route, e := echoRoute()
	route.Options.Inactivity = 2 * time.Second
	c := upgraded(w, route)
	if c.Timeout != time.Second {
		t.Fatalf("armed %v, want 1s", c.Timeout)
	}
	l.Time = l.Time.Add(time.Second)
	c.Handler.Timeout()
	if got := c.Take(); !bytes.Equal(got, []byte{0x89, 0}) {
		t.Fatalf("after half of the timeout: % x, want a Ping", got)
	}
	l.Time = l.Time.Add(500 * time.Millisecond)
	c.Data(masked(wsproto.OpPong, true, nil))
	l.Time = l.Time.Add(500 * time.Millisecond)
	c.Handler.Timeout()
	if c.Out.Len() > 0 || c.Closed {
		t.Fatal("traffic did not restart the watch")
	}
	l.Time = l.Time.Add(500 * time.Millisecond)
	c.Handler.Timeout()
	c.Take()
	l.Time = l.Time.Add(time.Second)
	c.Handler.Timeout()
	if !c.Closed || c.Out.Len() > 0 || len(e.closed) != 1 || e.closed[0] != wsproto.CodeAbnormal {
		t.Fatalf("silence: closed %v, wrote %d bytes, service told %v", c.Closed, c.Out.Len(), e.closed)
	}
}

// TestEchoAllocates nothing per message, whole or several at once.
func TestEchoAllocations(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	c := upgraded(w, route)
	one := masked(wsproto.OpBinary, true, payload(125, 1))
	in := bytes.Repeat(one, 16)
	buf := make([]byte, len(in))
	c.Out.Grow(1 << 20)
	n := testing.AllocsPerRun(200, func() {
		copy(buf, in)
		c.Data(buf)
		c.Out.Reset()
	})
	if n != 0 {
		t.Errorf("%v allocations per read of 16 messages, want 0", n)
	}
}

// TestSilenceOfWhoIsNotRead: a client that we do not read from is not given up
// for being silent, and neither is anybody because a clock was set.
func TestSilenceOfWhoIsNotRead(t *testing.T) {
	w, l := sessiontest.NewWorker()
	route, _ := echoRoute()
	route.Options.Inactivity = 2 * time.Second
	c := upgraded(w, route)
	s := c.Handler.(*Conn)
	s.Pause()
	for range 10 {
		l.Time = l.Time.Add(time.Second)
		c.Handler.Timeout()
	}
	if c.Closed || c.Out.Len() > 0 {
		t.Fatalf("closed %v, wrote % x", c.Closed, c.Take())
	}
	s.Resume()
	l.Time = l.Time.Add(time.Second)
	c.Handler.Timeout()
	if got := c.Take(); !bytes.Equal(got, []byte{0x89, 0}) {
		t.Fatalf("after Resume: % x, want a Ping", got)
	}
}
