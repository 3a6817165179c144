package wseclient

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// A movedBackEnd plays the back end of an [Conn] whose process is replaced.
type movedBackEnd struct {
	t *testing.T
	l *looptest.Loop[session.Transport]
	*caller
	e     *Conn
	conns []*looptest.Conn // that the old process had, before those of l
}

func newMovedBackEnd(t *testing.T) *movedBackEnd {
	b := &movedBackEnd{t: t, l: &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}, caller: new(caller)}
	d := &session.Dialing{Host: "b", Target: "/", Emulated: true}
	b.e = Dial(session.NewWorker(b.l, 0, 0), session.DialInfo{Addr: netip.MustParseAddrPort("127.0.0.1:1")}, d, "", b.caller).(*Conn)
	b.l.Dials[0].Connect()
	b.l.Dials[0].Says(string(sized(createdHead+"Connection: close\r\n", createdBody)))
	return b
}

func (b *movedBackEnd) say(text string) {
	b.e.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: int64(len(text)), Data: []byte(text)})
	b.l.Settle()
}

// asked connects what is being dialled, and gives the requests since the last time: method, number, content.
func (b *movedBackEnd) asked() (list []string) {
	for _, c := range slices.Concat(b.conns, b.l.Dials) {
		if c.Dialling {
			c.Connect()
		}
		if head, content, ok := strings.Cut(c.Text(), "\r\n\r\n"); ok {
			method, _, _ := strings.Cut(head, " ")
			_, number, _ := strings.Cut(head, "X-Sequence-No: ")
			number, _, _ = strings.Cut(number, "\r\n")
			list = append(list, strings.TrimSpace(fmt.Sprintf("%s %s %q", method, number, content)))
		}
		c.Out.Reset()
	}
	slices.Sort(list)
	return list
}

func (b *movedBackEnd) reload() {
	b.t.Helper()
	p := new(looptest.Passage[session.Transport])
	kept, ok := b.e.Snapshot(p)
	if !ok {
		b.t.Fatal("the conversation cannot go on")
	}
	b.l = &looptest.Loop[session.Transport]{Time: b.l.Time}
	b.e = session.RestoreBackendConn(session.NewWorker(b.l, 0, 0), looptest.Carried(b.t, kept), b.e.Dialing, session.DialInfo{}, b.caller, p).(*Conn)
	b.l.Settle()
	b.conns = p.Conns
}

// Whenever a reload comes, the back end gets each request once, and both sides hear each other.
func TestEmulatedGoesOn(t *testing.T) {
	const x = `"\x81\x01x\x0101\xff"`
	for name, tc := range map[string]struct {
		before func(b *movedBackEnd)
		want   []string // after the reload
	}{
		"while nothing is dialled":                     {func(b *movedBackEnd) { b.asked() }, nil},
		"while a message is under way":                 {func(b *movedBackEnd) { b.say("x"); b.asked() }, nil},
		"while the connection of a message is dialled": {func(b *movedBackEnd) { b.asked(); b.say("x") }, []string{"POST 1 " + x}},
		"while the connection of a downstream is":      {func(b *movedBackEnd) {}, []string{`GET 1 ""`}},
		"while both are":                               {func(b *movedBackEnd) { b.say("x") }, []string{`GET 1 ""`, "POST 1 " + x}},
		"while both are, and the client cannot follow": {func(b *movedBackEnd) { b.say("x"); b.e.Pause() }, []string{`GET 1 ""`, "POST 1 " + x}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newMovedBackEnd(t)
			tc.before(b)
			held := b.e.isHeld
			b.reload()
			if got := b.asked(); !slices.Equal(got, tc.want) {
				t.Errorf("asked %q, want %q", got, tc.want)
			}
			if b.e.down.t.(*looptest.Conn).Paused != held {
				t.Errorf("the back end is held up: %v, want %v", !held, held)
			}
			b.e.down.t.(*looptest.Conn).Says(downHead + "\x81\x02hi")
			if len(b.heard) != 1 || len(b.closed) > 0 {
				t.Errorf("heard %q, closed %v", b.heard, b.closed)
			}
		})
	}
}

// A proxy that holds answers back is found once in a conversation. For one round trip there are two downstreams
// then, and a reload closes the client, which would else lose what the first still brings.
func TestEmulatedEndsBetweenDownstreams(t *testing.T) {
	b := newMovedBackEnd(t)
	b.asked()
	first := b.e.down.t.(*looptest.Conn)
	first.Handler.Timeout()
	b.asked()
	if _, ok := b.e.Snapshot(new(looptest.Passage[session.Transport])); ok {
		t.Error("one of two downstreams is forgotten")
	}
	first.Says(downHead + reconnects)
	b.reload()
	b.e.down.t.(*looptest.Conn).Says(downHead + "\x81\x02hi")
	if len(b.heard) != 1 || len(b.closed) > 0 {
		t.Errorf("heard %q, closed %v", b.heard, b.closed)
	}
}
