package h2server

import (
	"errors"
	"testing"

	xhttp2 "golang.org/x/net/http2"
)

func TestSlowClientMayOpenEveryStream(t *testing.T) {
	const piece = 64 << 10
	for name, tt := range map[string]struct {
		writeSize func(*Stream) int
		maxQueued int
	}{
		"file":  {func(s *Stream) int { return min(s.WriteSize(), piece) }, 6 << 20},
		"proxy": {func(*Stream) int { return piece }, 18 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			written := make(map[uint32]int)
			r := newRig(t, func(h *served) {
				h.Write([]byte("HTTP/1.1 200 OK\r\n\r\n"))
				for !h.Congested() {
					n := tt.writeSize(h.Stream)
					h.Write(make([]byte, n))
					written[h.id] += n
				}
			})
			for i := range uint32(maxStreams) {
				r.ask(2*i+1, true, get("/")...)
			}
			r.say()
			if queued := r.opened[0].c.queued; len(r.opened) != maxStreams || queued > tt.maxQueued {
				t.Fatalf("%d of %d streams are open, and queue %d bytes", len(r.opened), maxStreams, queued)
			}
			_ = r.framer.WriteSettings(xhttp2.Setting{ID: xhttp2.SettingInitialWindowSize, Val: 1 << 20})
			_ = r.framer.WriteWindowUpdate(0, 1<<30)
			r.say()
			for _, h := range r.opened {
				if got := len(r.answer(h.id).body); got != written[h.id] || h.drained != 1 {
					t.Fatalf("stream %d: %d of %d bytes, drained %d times", h.id, got, written[h.id], h.drained)
				}
			}
		})
	}
}

func TestOwnHighWaterMarkHoldsUntilStreamsAreRefused(t *testing.T) {
	const size = maxQueued/3 + 1<<20
	r := newRig(t, func(h *served) {
		h.SetHighWater(size)
		h.Write([]byte("HTTP/1.1 200 OK\r\n\r\n"))
		if h.Write(make([]byte, size)); h.Congested() {
			t.Errorf("stream %d is over below its own mark", h.id)
		}
	})
	for i := range uint32(4) {
		r.ask(2*i+1, true, get("/")...)
	}
	r.say()
	if code := r.answer(7).code; len(r.opened) != 3 || code != xhttp2.ErrCodeRefusedStream || !errors.Is(r.broken, errQueueFull) {
		t.Errorf("%d streams are open, and the last got %v, reported as %v", len(r.opened), code, r.broken)
	}
}
