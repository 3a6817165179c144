package demo

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/client"
)

func TestVisitorRepeatsWhatIsOwed(t *testing.T) {
	var visits []visit
	w := newCrowd(time.Second, nil, func(v visit) { visits = append(visits, v) })
	v := newVisitor(w, 3)
	if conn, _ := v.next(); conn != nil {
		t.Fatal("sends without a connection")
	}
	first, second := new(client.Conn), new(client.Conn)
	v.state(client.State{Phase: client.Open, Conn: first})
	conn, m := v.next()
	if conn != first || !strings.HasPrefix(string(m.Data), "client 3, message 1 ") || !m.Text {
		t.Fatalf("got %q on %p", m.Data, conn)
	}
	if conn, _ := v.next(); conn != nil {
		t.Error("sends again while an echo is on its way")
	}
	v.message(answer(1, m))
	if len(visits) != 1 || !visits[0].back {
		t.Errorf("after the first echo: got %+v, want one back", visits)
	}
	_, m = v.next()
	v.state(client.State{Phase: client.Closed, Member: "ws://m"})
	if len(visits) != 2 || visits[1].back || visits[1].member != "ws://m" {
		t.Errorf("after the loss: got %+v", visits)
	}
	v.state(client.State{Phase: client.Open, Conn: second})
	conn, again := v.next()
	if conn != second || string(again.Data) != string(m.Data) {
		t.Errorf("got %q on %p, want %q again on %p", again.Data, conn, m.Data, second)
	}
	v.message(answer(1, again))
	v.message(answer(2, again)) // of the first connection, if that was not lost
	v.message(client.Message{Text: true, Data: []byte("another")})
	if e, r, l, wr := w.echoes.Load(), w.repeated.Load(), w.lost.Load(), w.wrong.Load(); e != 2 || r != 1 || l != 0 || wr != 1 {
		t.Errorf("got %d echoes, %d repeated, %d lost, %d wrong; want 2, 1, 0, 1", e, r, l, wr)
	}
}

// answer is what the back end says to the nth message of a connection.
func answer(n int, m client.Message) client.Message {
	return client.Message{Text: true, Data: fmt.Appendf(nil, "%d %s", n, m.Data)}
}

// An answer that does not count on tells that the back end has lost a message, or has had one twice.
func TestVisitorKnowsItsCount(t *testing.T) {
	w := newCrowd(time.Second, nil, func(visit) {})
	v := newVisitor(w, 0)
	v.state(client.State{Phase: client.Open, Conn: new(client.Conn)})
	for _, n := range []int{1, 2, 4} {
		_, m := v.next()
		v.message(answer(n, m))
	}
	if e, wr := w.echoes.Load(), w.wrong.Load(); e != 2 || wr != 1 {
		t.Errorf("got %d echoes, %d wrong; want 2, 1", e, wr)
	}
}

func TestVisitorCountsALostEcho(t *testing.T) {
	w := newCrowd(time.Second, nil, func(visit) {})
	v := newVisitor(w, 0)
	v.state(client.State{Phase: client.Open, Conn: new(client.Conn)})
	v.next()
	v.sent = v.sent.Add(-patience)
	if _, m := v.next(); !strings.HasPrefix(string(m.Data), "client 0, message 2 ") || w.lost.Load() != 1 {
		t.Errorf("got %q, lost %d; want message 2, lost 1", m.Data, w.lost.Load())
	}
}
