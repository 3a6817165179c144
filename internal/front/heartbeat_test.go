package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// beating opens a WebSocket whose client asks for heartbeats by a query, and
// returns what came behind the 101.
func beating(w *Worker, route *Route, query string) (c *tape, greeting string) {
	c = connect(w, route)
	c.data([]byte(strings.Replace(upgradeHead, "/echo", "/echo?"+query, 1)))
	_, greeting, _ = strings.Cut(string(c.take()), "\r\n\r\n")
	return c, greeting
}

// TestHeartbeatIsAgreedOn: the message that the client will ask by stands behind the
// answer to its handshake. What follows is session's.
func TestHeartbeatIsAgreedOn(t *testing.T) {
	w, _ := newTestWorker()
	route, _ := echoRoute()
	_, greeting := beating(w, route, ".kl=Y&.kh=abc123")
	if want := "\x82\x04\uf0ffN" + string(plain(wsproto.OpText, true, []byte("\uf0ffHabc123"))); greeting != want {
		t.Fatalf("behind the 101: %q, want %q", greeting, want)
	}
}

func TestHeartbeatNeedsAWord(t *testing.T) {
	for _, query := range []string{"a=b", ".kh", ".kh=", ".kh=UPPER", ".kh=a%20b", ".kh=" + strings.Repeat("x", 33)} {
		w, _ := newTestWorker()
		route, _ := echoRoute()
		if _, greeting := beating(w, route, query); greeting != "" {
			t.Errorf("?%s: %q behind the 101", query, greeting)
		}
	}
}
