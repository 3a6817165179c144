package h2server

import (
	"slices"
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

// A crowdedRig has streams with large responses, of which the first has used up its window and that of the connection.
type crowdedRig struct {
	*rig
	streams uint32
}

func newCrowdedRig(t *testing.T, streams uint32) crowdedRig {
	r := newRig(t, func(h *served) { h.Write([]byte("HTTP/1.1 200 OK\r\n\r\n" + repeat(4*http2.FirstWindow))) })
	for i := range streams {
		r.ask(2*i+1, true, get("/")...)
		r.say()
	}
	return crowdedRig{r, streams}
}

// readFor has the client take a few bytes of the connection in each of that many periods of 10 s, and returns the streams that are reset.
func (r crowdedRig) readFor(periods int, acksPings bool) (reset []uint32) {
	for range periods {
		r.loop.Advance(10 * time.Second)
		r.conn.Handler.Timeout()
		r.hear()
		_ = r.framer.WriteWindowUpdate(0, 100)
		for ; acksPings && len(r.pings) > 0; r.pings = r.pings[1:] {
			_ = r.framer.WritePing(true, r.pings[0])
		}
		r.say()
	}
	for i := range r.streams {
		if r.answer(2*i + 1).reset {
			reset = append(reset, 2*i+1)
		}
	}
	return reset
}

func TestStreamsThatWaitForTheirTurnAreNotReset(t *testing.T) {
	if reset := newCrowdedRig(t, 20).readFor(30, true); !slices.Equal(reset, []uint32{1}) {
		t.Errorf("the streams %v are reset, want only the first, whose window the client keeps shut", reset)
	}
}

func TestStreamIsNotResetBeforeItsFramesHaveArrived(t *testing.T) {
	r := newCrowdedRig(t, 2)
	if reset := r.readFor(30, false); reset != nil {
		t.Fatalf("the streams %v are reset while their frames are on the way", reset)
	}
	if reset := r.readFor(5, true); reset != nil {
		t.Fatalf("the streams %v are reset before the client has had the whole timeout", reset)
	}
	if reset := r.readFor(5, true); !slices.Equal(reset, []uint32{1}) {
		t.Errorf("the streams %v are reset, want the first", reset)
	}
}
