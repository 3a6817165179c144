package websocket

import (
	"bytes"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

func deflated(compress bool) *sessiontest.Tape {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	route.Options.Limits.MaxMessage = 1 << 20
	return accept(w, route, &session.Upgrade{Request: session.Request{Deflate: compress}})
}

// rsv1 is a compressed message as the client sends it, in n fragments.
func rsv1(op wsproto.Opcode, payload []byte, n int) []byte {
	z := wsproto.Deflate(nil, payload)
	var b []byte
	for i := range n {
		part := z[i*len(z)/n : (i+1)*len(z)/n]
		kind, first := op, true
		if i > 0 {
			kind, first = wsproto.OpContinuation, false
		}
		b = wsproto.AppendMaskedHeader(b, kind, i == n-1, first, int64(len(part)), mask)
		at := len(b)
		b = append(b, part...)
		wsproto.Mask(b[at:], mask, 0)
	}
	return b
}

func TestCompressedEcho(t *testing.T) {
	text := []byte(strings.Repeat("compress me, ", 1000))
	for _, fragments := range []int{1, 3} {
		c := deflated(true)
		in := rsv1(wsproto.OpText, text, fragments)
		for _, b := range in {
			c.Data([]byte{b})
		}
		got := c.Take()
		if len(got) > 200 || got[0] != 0xC1 {
			t.Fatalf("answer of %d bytes begins % x, want a small frame with RSV1", len(got), got[:2])
		}
		z := got[2:]
		if got[1] == 126 {
			z = got[4:]
		}
		out, err := wsproto.Inflate(nil, z, 1<<20)
		if err != nil || !bytes.Equal(out, text) {
			t.Fatalf("answer inflates to %d bytes, %v; want %d", len(out), err, len(text))
		}
	}
}

func TestUncompressedOnCompressedSession(t *testing.T) {
	c := deflated(true)
	c.Data(masked(wsproto.OpText, true, []byte("short")))
	if got, want := c.Take(), plain(wsproto.OpText, true, []byte("short")); !bytes.Equal(got, want) {
		t.Fatalf("got % x, want % x", got, want)
	}
}

func TestCompressionIsOptIn(t *testing.T) {
	c := deflated(false)
	c.Data(rsv1(wsproto.OpText, []byte("x"), 1))
	if got, want := c.Take(), []byte{0x88, 2, 3, 0xEA}; !bytes.Equal(got, want) {
		t.Fatalf("RSV1 without negotiation: got % x, want % x", got, want)
	}
}

func TestCompressionBomb(t *testing.T) {
	c := deflated(true)
	c.Data(rsv1(wsproto.OpBinary, make([]byte, 2<<20), 1))
	if got, want := c.Take(), []byte{0x88, 2, 3, 0xF1}; !bytes.Equal(got, want) {
		t.Fatalf("got % x, want % x", got, want)
	}
	c = deflated(true)
	c.Data(rsv1(wsproto.OpText, []byte(strings.Repeat("a", 100)+"\xff"), 1))
	if got, want := c.Take(), []byte{0x88, 2, 3, 0xEF}; !bytes.Equal(got, want) {
		t.Fatalf("bad text: got % x, want % x", got, want)
	}
}

func TestAbuse(t *testing.T) {
	tests := []struct {
		name string
		in   func(i int) []byte
		n    int
	}{
		{"ping flood", func(int) []byte { return masked(wsproto.OpPing, true, nil) }, MaxControlRate + 1},
		{"one-byte fragments", func(i int) []byte {
			op := wsproto.OpContinuation
			if i == 0 {
				op = wsproto.OpText
			}
			return masked(op, false, []byte("x"))
		}, maxFragments + 2},
		{"empty fragments", func(i int) []byte {
			op := wsproto.OpContinuation
			if i == 0 {
				op = wsproto.OpText
			}
			return masked(op, false, nil)
		}, maxFragments + 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w, _ := sessiontest.NewWorker()
			route, _ := echoRoute()
			c := upgraded(w, route)
			for i := range tt.n {
				c.Data(tt.in(i))
			}
			if got := c.Take(); !bytes.HasSuffix(got, []byte{0x88, 2, 3, 0xF0}) || !c.Closed {
				t.Fatalf("closed %v, last bytes % x, want Close 1008", c.Closed, got[max(0, len(got)-8):])
			}
		})
	}
	t.Run("large message in many fragments", func(t *testing.T) {
		w, _ := sessiontest.NewWorker()
		route, _ := echoRoute()
		c := upgraded(w, route)
		part := bytes.Repeat([]byte("x"), 100)
		c.Data(masked(wsproto.OpText, false, part))
		for range 1300 {
			c.Data(masked(wsproto.OpContinuation, false, part))
		}
		if c.Closed {
			t.Fatal("closed a message of fair fragments")
		}
	})
}
