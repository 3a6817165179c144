package front

import (
	"fmt"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/compression"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
)

// An eagerSite writes zeros whenever its client has room. They compress so well that no client is slow to read them.
type eagerSite struct {
	visit  session.Visit
	pieces int
}

func (s *eagerSite) Visit(v session.Visit) session.Visitor { s.visit = v; return s }

func (s *eagerSite) Content([]byte, bool) {
	s.visit.Respond(200, []byte("OK"), []http1.Field{{Name: []byte("Content-Type"), Value: []byte("text/plain")}}, true)
	s.Drained()
}

func (s *eagerSite) Drained() {
	for ; s.pieces < 100 && !s.visit.Over(); s.pieces++ {
		s.visit.Write(make([]byte, compression.PieceBytes))
	}
}

func (*eagerSite) Left() {}

func TestCompressionTakesOnePiecePerTurn(t *testing.T) {
	w, loop := newTestWorker()
	site := new(eagerSite)
	route := pageRoute(site, nil)
	route.Compresses = true
	c := connect(w, route)
	turn := func(want int, when string) {
		t.Helper()
		posts := loop.posts
		loop.posts = nil
		for _, fn := range posts {
			fn()
		}
		if site.pieces != want {
			t.Fatalf("%s: %d pieces, want %d", when, site.pieces, want)
		}
	}
	c.data(fmt.Appendf(nil, pageHead, "", "Accept-Encoding: zstd\r\n"))
	turn(2, "second turn")
	turn(3, "third turn")
	c.over = true
	turn(3, "slow client")
	c.over = false
	c.handler.Drained()
	turn(5, "the client has caught up")
	c.handler.Closed(nil)
	turn(5, "the client has left")
}
