package h2server

import (
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http2"
)

// Whatever a client sends, each handler hears once of the end, and nothing is left over.
func FuzzConn(f *testing.F) {
	r := newRig(new(testing.T), nil)
	r.ask(1, true, get("/", "cookie", "a=b")...)
	r.ask(3, false, get("/", "content-length", "3")...)
	_ = r.framer.WriteDataPadded(3, true, []byte("abc"), make([]byte, 3))
	r.ask(5, false, get("/")...)
	_ = r.framer.WriteData(5, false, []byte("abc"))
	_ = r.framer.WriteWindowUpdate(5, 9)
	r.ask(5, true, "x-trailer", "yes")
	_ = r.framer.WriteRSTStream(5, 0)
	f.Add(r.out.Bytes()[len(http2.Preface):])
	f.Fuzz(func(t *testing.T, p []byte) {
		r := newRig(t, text("ok"))
		c := r.conn.Handler.(*Conn)
		r.out.Truncate(len(http2.Preface))
		r.out.Write(p)
		r.say()
		c.Closed(nil)
		r.loop.Settle()
		for _, h := range r.opened {
			if h.closed != 1 {
				t.Errorf("stream %d: told %d times", h.id, h.closed)
			}
		}
		if len(c.streams) != 0 || c.active != 0 || c.queued != 0 || c.growth != 0 || r.worker.Count() != 0 {
			t.Errorf("left over: %d streams, %d active, %d queued, %d growth, %d connections", len(c.streams), c.active, c.queued, c.growth, r.worker.Count())
		}
	})
}
