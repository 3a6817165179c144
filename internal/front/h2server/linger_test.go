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

func TestFramesThatCrossOurResetAreDiscarded(t *testing.T) {
	for name, end := range map[string]func(*rig){
		"early response": func(r *rig) {
			r.ask(3, false, get("/")...)
			r.say()
			text("early")(r.opened[1])
			r.loop.Time = r.loop.Time.Add(2 * lingerTime)
			r.conn.Handler.Timeout()
		},
		"aborted": func(r *rig) { r.ask(3, false, get("/")...); r.say(); r.opened[1].Abort() },
		"refused": func(r *rig) { r.ask(3, false, get("/", "te", "gzip")...) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, text("ok"))
			r.ask(1, false, get("/")...)
			end(r)
			if r.say(); !r.answer(3).reset {
				t.Fatal("the stream was not reset")
			}
			r.answer(3).reset = false
			for range 2 * connWindow / 100 {
				_ = r.framer.WriteData(3, false, make([]byte, 100))
			}
			r.ask(3, true, "a", "b")
			_ = r.framer.WriteData(1, true, nil)
			r.say()
			if r.want(1, "200", "ok"); r.answer(3).reset || len(r.away) > 0 {
				t.Errorf("reset again: %v, GOAWAY: %v", r.answer(3).reset, r.away)
			}
			for range maxStrain + 1 {
				_ = r.framer.WriteData(3, true, nil)
			}
			if r.say(); len(r.away) != 1 {
				t.Error("empty frames are not limited")
			}
		})
	}
}
