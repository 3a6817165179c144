package front

import (
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/wsproto"
)

// A burst is lent to the receivers of every framing, unless it says that each is to
// have a copy.
func TestSharedCopied(t *testing.T) {
	w, l := newTestWorker()
	echo, _ := echoRoute()
	ws := upgraded(t, w, echo)
	route, _ := eventsRoute()
	events, stream, _ := follow(t, w, route, "/sse")
	down := created(t, w, l, echo, "ctem", "").stream("", "")
	list := []session.Channel{ws.handler.(*websocket.Conn), stream}
	for _, e := range emulatedSockets(w) {
		list = append(list, e)
	}
	for _, copied := range []bool{false, true} {
		m := &session.Shared{Copied: copied}
		m.Add(wsproto.OpText, []byte("a"))
		for _, ch := range list {
			ch.SendShared(m)
		}
		for name, c := range map[string]*tape{"WebSocket": ws, "events": events, "emulated": down} {
			if lent := c.lends == 1; lent == copied {
				t.Errorf("%s, copied %v: lent %v", name, copied, lent)
			}
			c.lends = 0
		}
	}
}
