package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

// A borrower is an echo that borrows a buffer for each frame, as compression and
// proxies do.
type borrower struct {
	echoService
}

func (b *borrower) Open(ch session.Channel, o *session.Request) session.Receiver {
	b.echoService.Open(ch, o)
	return b
}

func (b *borrower) Frame(ch session.Channel, f *wsproto.Frame) {
	for size := 64; size <= 4096; size *= 2 {
		borrowed := buffers.Get(size)
		defer buffers.Put(borrowed)
		clear(borrowed.B[:cap(borrowed.B)])
	}
	b.echoService.Frame(ch, f)
}

// Messages behind a head that came in pieces stand in a borrowed buffer, which nobody
// else may get before they are served.
func TestMessagesBehindAHeadInPieces(t *testing.T) {
	messages := string(masked(wsproto.OpText, true, []byte("one"))) + string(masked(wsproto.OpText, true, []byte("two")))
	inner := string(masked(wsproto.OpText, true, []byte("GET /echo HTTP/1.1\r\n\r\n")))
	for name, head := range map[string]string{"plain": upgradeHead, "extended": wsxHead + inner} {
		w, _ := newTestWorker()
		route, _ := echoRoute()
		route.Service = new(borrower)
		c := connect(w, route)
		c.data([]byte(head[:20]))
		c.data([]byte(head[20:] + messages))
		if got := c.text(); !strings.HasSuffix(got, "\x81\x03one\x81\x03two") {
			t.Errorf("%s: got %q, want both messages back", name, got)
		}
	}
}

// A client that has its 101 hears everything from then on: it leaves after the service has
// opened the conversation, at the end of the turn.
func TestServiceIsOpenBefore101(t *testing.T) {
	w, _ := newTestWorker()
	route, e := echoRoute()
	c := connect(w, route)
	c.data([]byte(upgradeHead))
	if c.text() != upgradeAnswer || c.sends > 0 || e.opened != 1 {
		t.Errorf("%d sends before the end of the turn, service opened %d times: %q", c.sends, e.opened, c.text())
	}
}
