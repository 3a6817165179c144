package h2server

import (
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// Uploads that were fast and then stall, however many, hold up no request beside them, and their memory is bounded.
func TestStalledUploadsBlockNoOtherStream(t *testing.T) {
	const stalled = 40
	r := newRig(t, text("ok"))
	upload := func(stream uint32, most int) (sent int) {
		for sent < most {
			n := min(r.answer(stream).window, r.window, most-sent, 16_000)
			if n == 0 {
				break
			}
			_ = r.framer.WriteData(stream, false, make([]byte, n))
			r.answer(stream).window -= n
			r.window -= n
			sent += n
			r.say()
		}
		return sent
	}
	held := 0
	for i := range stalled {
		stream := uint32(2*i + 1)
		r.ask(stream, false, get("/")...)
		r.say()
		if sent := upload(stream, 1<<20); sent != 1<<20 {
			t.Fatalf("beside %d stalled uploads, one gets stuck after %d bytes", i, sent)
		}
		r.opened[i].Pause()
		held += upload(stream, 4<<20)
	}
	if limit := stalled*http2.FirstWindow + maxGrowth; held > limit {
		t.Errorf("%d bytes wait for paused handlers, limit %d", held, limit)
	}
}
