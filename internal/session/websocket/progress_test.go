package websocket

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

const progressBeat = "\uf0ffHabc"

func TestUploadIsReportedOnceASecond(t *testing.T) {
	t.Parallel()
	long, short := masked(wsproto.OpBinary, true, make([]byte, 60000)), masked(wsproto.OpBinary, true, make([]byte, 1992))
	for name, tt := range map[string]struct {
		upgrade session.Upgrade
		upload  []byte
		report  []byte
	}{
		"a long message":    {session.Upgrade{Progress: true, Heartbeat: []byte(progressBeat)}, long, plain(wsproto.OpText, true, []byte(progressBeat))},
		"many short ones":   {session.Upgrade{Progress: true, Heartbeat: []byte(progressBeat)}, bytes.Repeat(short, 30), plain(wsproto.OpText, true, []byte(progressBeat))},
		"without a word":    {session.Upgrade{Progress: true}, long, plain(wsproto.OpPong, true, nil)},
		"a released client": {session.Upgrade{Heartbeat: []byte(progressBeat)}, long, nil},
	} {
		w, loop := sessiontest.NewWorker()
		route, _ := echoRoute()
		route.Service = &listener{}
		c := accept(w, route, &tt.upgrade)
		for i := range 20 {
			loop.Time = loop.Time.Add(250 * time.Millisecond)
			c.Data(bytes.Clone(tt.upload[i*len(short):][:len(short)]))
		}
		if got, want := c.Take(), bytes.Repeat(tt.report, 5); !bytes.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestLongMessageIsAnnounced(t *testing.T) {
	t.Parallel()
	long := []byte(strings.Repeat("x", longMessage))
	text := func(s string) string { return string(plain(wsproto.OpText, true, []byte(s))) }
	for _, wanted := range []bool{true, false} {
		w, _ := sessiontest.NewWorker()
		l := &listener{}
		route, _ := echoRoute()
		route.Service = l
		c := accept(w, route, &session.Upgrade{Heartbeat: []byte(progressBeat), Progress: wanted})
		want := func(what, before, size, after string) {
			if wanted && size != "" {
				before += text(progressBeat + " " + size)
			}
			if got := string(c.Take()); got != before+after {
				t.Errorf("%s, wanted %v: got %.40q, want %.40q", what, wanted, got, before+after)
			}
		}
		l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: longMessage - 1, Data: long[1:]})
		want("a short message", "", "", text(string(long[1:])))

		l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: longMessage, Data: long[:10]})
		l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: longMessage, Off: 10, Data: long[10:]})
		want("a frame in two chunks", "", "16384", text(string(long)))

		l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Len: 1, Data: long[:1]})
		l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: longMessage, Data: long})
		want("fragments", "", "1048576", string(plain(wsproto.OpText, false, long[:1]))+string(plain(wsproto.OpContinuation, true, long)))

		l.ch.SendShared(&session.Shared{Frames: []byte(text("a") + text(string(long)) + text("b"))})
		want("a burst", text("a"), "16388", text(string(long))+text("b"))
	}
}
