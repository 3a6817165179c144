package websocket

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A listener is a service that hears and says nothing by itself.
type listener struct {
	session.Terminal
	ch    session.Channel
	heard []string
}

func (l *listener) Open(ch session.Channel, _ *session.Request) session.Receiver { l.ch = ch; return l }
func (l *listener) Frame(_ session.Channel, f *wsproto.Frame) {
	l.heard = append(l.heard, string(f.Data))
}
func (l *listener) Drained(session.Channel)                            {}
func (l *listener) Closed(_ session.Channel, _ wsproto.Code, _ []byte) {}

func TestHeartbeatIsAnsweredPastTheService(t *testing.T) {
	w, _ := sessiontest.NewWorker()
	l := &listener{}
	route, _ := echoRoute()
	route.Service = l
	c := accept(w, route, &session.Upgrade{Heartbeat: []byte("\uf0ffHabc123")})
	beat := string(plain(wsproto.OpText, true, []byte("\uf0ffHabc123")))
	ask := func() string {
		c.Data(masked(wsproto.OpText, true, []byte("\uf0ffHabc123")))
		return string(c.Take())
	}
	if got := ask(); got != beat {
		t.Errorf("answer %q, want %q", got, beat)
	}
	for _, other := range []string{"\uf0ffHabc124", "\uf0ffH", "hello"} {
		c.Data(masked(wsproto.OpText, true, []byte(other)))
	}
	c.Data(masked(wsproto.OpBinary, true, []byte("\uf0ffHabc123")))
	if got := strings.Join(l.heard, " "); got != "\uf0ffHabc124 \uf0ffH hello \uf0ffHabc123" {
		t.Errorf("the service heard %q", got)
	}

	l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Len: 3, Data: []byte("one")})
	c.Take()
	if got := ask(); got != "" {
		t.Errorf("%q between two fragments", got)
	}
	l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: 3, Data: []byte("two")})
	c.Take()
	if got := ask(); got != beat {
		t.Errorf("after the message: %q, want %q", got, beat)
	}
	c.IsOver = true
	if got := ask(); got != "" {
		t.Errorf("%q for a client that does not read", got)
	}
}
