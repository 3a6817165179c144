package websocket

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

func TestMoverIsAWordOfTheClient(t *testing.T) {
	for head, want := range map[string]string{
		"GET /echo?.kl=Y&.kmove=abc1 HTTP/1.1\r\nHost: a\r\n\r\n":                                         "abc1",
		"GET /echo HTTP/1.1\r\nHost: a\r\nKz-Move: abc1\r\n\r\n":                                          "abc1",
		"GET /echo HTTP/1.1\r\nHost: a\r\n\r\n":                                                           "",
		"GET /echo?.kmove= HTTP/1.1\r\nHost: a\r\n\r\n":                                                   "",
		"GET /echo?.kmove=A HTTP/1.1\r\nHost: a\r\n\r\n":                                                  "",
		"GET /echo?.kmove=" + strings.Repeat("a", session.MaxTokenLen+1) + " HTTP/1.1\r\nHost: a\r\n\r\n": "",
	} {
		var r http1.Request
		if _, err := r.Parse([]byte(head), http1.Limits{}); err != nil {
			t.Fatal(err)
		}
		if got := session.MoveToken(&r); got != want {
			t.Errorf("%q: %q, want %q", head, got, want)
		}
	}
}

const please = "\uf0ffMabc"

// Those that can move are asked, once; the others are closed after them.
func TestSendAway(t *testing.T) {
	w, loop := sessiontest.NewWorker()
	route, _ := echoRoute()
	var movers, others []*sessiontest.Tape
	for range 3 {
		movers = append(movers, accept(w, route, &session.Upgrade{MoveToken: "abc"}))
		others = append(others, upgraded(w, route))
	}
	told := func(list []*sessiontest.Tape, what []byte) (n int) {
		for _, c := range list {
			if got := c.Take(); string(got) == string(what) {
				n++
			} else if len(got) > 0 {
				t.Errorf("got % x", got)
			}
		}
		return n
	}
	for i, want := range [][2]int{{2, 0}, {1, 1}, {0, 2}, {0, 0}} {
		session.MoveOrCloseSome([]*session.Worker{w}, 2, wsproto.CodeGoingAway, nil)
		loop.Turn()
		asked, closed := told(movers, plain(wsproto.OpText, true, []byte(please))), told(others, []byte{0x88, 2, 3, 0xE9})
		if got := [2]int{asked, closed}; got != want {
			t.Errorf("slice %d: asked and closed %v, want %v", i+1, got, want)
		}
	}
	movers[0].Data(masked(wsproto.OpClose, true, []byte{3, 0xE8}))
	movers[0].Handler.Closed(nil)
	if private(w, "leaving").Int() != 2 || private(w, "moveTokens").Len() != 2 {
		t.Errorf("%d are leaving, %d can move", private(w, "leaving").Int(), private(w, "moveTokens").Len())
	}
	w.CloseSome(10, wsproto.CodeGoingAway)
	if n := told(movers[1:], []byte{0x88, 2, 3, 0xE9}); n != 2 {
		t.Errorf("%d that did not go were closed at the end", n)
	}
}

// No message comes between the fragments of another one.
func TestMoveIsAskedBetweenMessages(t *testing.T) {
	w, loop := sessiontest.NewWorker()
	l := &listener{}
	route, _ := echoRoute()
	route.Service = l
	c := accept(w, route, &session.Upgrade{MoveToken: "abc"})
	l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Len: 3, Data: []byte("one")})
	c.Take()
	session.MoveSome([]*session.Worker{w}, 1)
	loop.Turn()
	if n := private(w, "leaving").Int(); n != 0 || len(c.Take()) > 0 {
		t.Errorf("%d asked between two fragments", n)
	}
	l.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: 3, Data: []byte("two")})
	c.Take()
	session.MoveSome([]*session.Worker{w}, 1)
	loop.Turn()
	if n := private(w, "leaving").Int(); n != 1 || string(c.Take()) != string(plain(wsproto.OpText, true, []byte(please))) {
		t.Errorf("%d asked after the message", n)
	}
}

// A surplus goes to those who return: by a move where they can, and those who are about to
// leave count.
func TestReleaseCountsWhoIsLeaving(t *testing.T) {
	w, loop := sessiontest.NewWorker()
	route, _ := echoRoute()
	direct := accept(w, route, &session.Upgrade{MoveToken: "abc"})
	var movers []*sessiontest.Tape
	for range 10 {
		movers = append(movers, accept(w, route, &session.Upgrade{MoveToken: "abc", Arrival: session.Returns}))
	}
	var sent atomic.Int64
	for range 3 {
		session.Release([]*session.Worker{w}, 4, 3, &sent)
		loop.Turn()
		loop.Turn()
	}
	n := 0
	for _, c := range movers {
		if len(c.Take()) > 0 {
			n++
		}
	}
	if n != 4 || sent.Load() != 4 || len(direct.Take()) > 0 {
		t.Errorf("%d were asked and %d counted, want 4, and nobody who came directly", n, sent.Load())
	}
}

// Clients of one kind are sent back a few at a time, and each once.
func TestSendBack(t *testing.T) {
	w, loop := sessiontest.NewWorker()
	w.Loop = inlineLoop{loop}
	route, _ := echoRoute()
	mover := accept(w, route, &session.Upgrade{MoveToken: "abc"})
	var all []*sessiontest.Tape
	for range 6 {
		all = append(all, upgraded(w, route))
	}
	even := func(c session.Session) bool { return private(c, "index").Int()%2 == 0 } // the one that can move, and three others
	var sent []int
	for range 3 {
		n, err := session.SendBack(t.Context(), []*session.Worker{w}, 2, even)
		if err != nil {
			t.Fatal(err)
		}
		sent = append(sent, n)
	}
	if got := mover.Take(); string(got) != string(plain(wsproto.OpText, true, []byte(please))) {
		t.Errorf("who can move got % x", got)
	}
	closed := 0
	for _, c := range all {
		if string(c.Take()) == "\x88\x02\x03\xf4" {
			closed++
		}
	}
	if closed != 3 || !slices.Equal(sent, []int{2, 2, 0}) {
		t.Errorf("%d closed, %v at a time", closed, sent)
	}
}

// An inlineLoop runs at once what is posted.
type inlineLoop struct{ *sessiontest.StillLoop }

func (inlineLoop) Post(fn func()) bool { fn(); return true }
