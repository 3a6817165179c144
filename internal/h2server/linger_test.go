package h2server

import (
	"testing"

	xhttp2 "golang.org/x/net/http2"
)

func TestEarlyResponseIsNotResetAtOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		next    func(*rig)
		isReset bool
	}{
		"the upload goes on": {func(*rig) {}, true},
		"the upload ends":    {func(r *rig) { _ = r.framer.WriteData(1, true, nil) }, false},
		"trailers":           {func(r *rig) { r.ask(1, true, "a", "b") }, false},
		"the client resets":  {func(r *rig) { _ = r.framer.WriteRSTStream(1, xhttp2.ErrCodeCancel) }, false},
		"an upgrade":         {func(r *rig) { r.worker.Evict() }, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, nil)
			r.ask(1, false, ":method", "POST", ":scheme", "https", ":path", "/", ":authority", "host", "content-length", "1000000")
			r.say()
			text("early")(r.opened[0])
			_ = r.framer.WriteData(1, false, []byte("more"))
			r.say()
			r.want(1, "200", "early")
			if r.opened[0].closed != 1 || r.answer(1).window < 1000000 {
				t.Errorf("the handler was closed %d times, and the client has a window of %d", r.opened[0].closed, r.answer(1).window)
			}
			tt.next(r)
			r.say()
			if r.loop.Time = r.loop.Time.Add(2 * lingerTime); !r.conn.Closed {
				r.conn.Handler.Timeout()
			}
			r.hear()
			if a := r.answer(1); a.reset != tt.isReset || a.code != xhttp2.ErrCodeNo || r.broken != nil {
				t.Errorf("reset %v with %v, connection error %v", a.reset, a.code, r.broken)
			}
		})
	}
}
