package h2server

import (
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// A stream is reset when its window stays shut for the send timeout, whether or not its handler has finished. One that
// makes progress, or waits for the socket, is not.
func TestSendTimeoutOfAStream(t *testing.T) {
	for name, closes := range map[string]bool{"complete response": true, "response in progress": false} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(h *served) {
				h.Write([]byte("HTTP/1.1 200 OK\r\n\r\n" + repeat(4*http2.FirstWindow)))
				if closes {
					h.Close()
				}
			})
			r.ask(1, true, get("/")...)
			r.say()
			wait := func(d time.Duration) bool {
				r.loop.Advance(d)
				r.conn.Handler.Timeout()
				r.hear()
				return !r.answer(1).reset
			}
			for range 5 {
				if !wait(50 * time.Second) {
					t.Fatal("a stream that makes progress is reset")
				}
				_ = r.framer.WriteWindowUpdate(0, 2000)
				_ = r.framer.WriteWindowUpdate(1, 2000)
				r.say()
			}
			r.conn.Full = true
			_ = r.framer.WriteWindowUpdate(0, 2000)
			_ = r.framer.WriteWindowUpdate(1, 2000)
			if r.say(); !wait(61 * time.Second) {
				t.Fatal("a stream that waits for the socket is reset")
			}
			if r.conn.Drain(); wait(61*time.Second) || r.opened[0].err == nil {
				t.Errorf("a stalled stream stays; its handler got %v", r.opened[0].err)
			}
		})
	}
}
