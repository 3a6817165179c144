package websocket

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// Clients of one loop pass decoders to each other, wherever their reads end.
func TestInterleavedClientsKeepADecoderOnlyInsideAMessage(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	route, _ := echoRoute()
	texts := []string{"é, the first", "ü, the second", "ж, and the third"}
	clients := []*sessiontest.Tape{upgraded(w, route), upgraded(w, route), upgraded(w, route)}
	message := func(frame func(wsproto.Opcode, bool, []byte) []byte, i int) []byte {
		text := []byte(texts[i])
		return slices.Concat(frame(wsproto.OpText, false, text[:1]), frame(wsproto.OpContinuation, true, text[1:]))
	}
	for cut := 1; cut < len(message(masked, 0)); cut++ {
		for i, c := range clients {
			c.Data(message(masked, i)[:cut])
		}
		for i, c := range clients {
			c.Data(message(masked, i)[cut:])
			if got, want := c.Take(), message(plain, i); !bytes.Equal(got, want) {
				t.Fatalf("cut at %d: client %d got %q, want %q", cut, i, got, want)
			}
			if c.Handler.(*Conn).in != nil {
				t.Fatalf("cut at %d: client %d keeps a decoder after its message", cut, i)
			}
		}
	}
}

func TestIdleBackendConnectionHasNoDecoder(t *testing.T) {
	s, _ := dialAgreed(sessiontest.NewWorker())
	if s.in != nil {
		t.Error("it keeps a decoder after the handshake")
	}
	if new(WebSocketSnapshot).restore(s); s.in != nil {
		t.Error("it keeps a decoder after it is restored from a snapshot")
	}
}
