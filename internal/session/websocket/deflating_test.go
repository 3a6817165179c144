package websocket

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

func init() { columns.Register("sayer", new(sayer)) }

// A sayer is a service, and its side of a conversation in which the test has the word.
type sayer struct {
	session.Terminal
	ch session.Channel
}

func (s *sayer) Open(ch session.Channel, _ *session.Request) session.Receiver { s.ch = ch; return s }
func (s *sayer) Frame(session.Channel, *wsproto.Frame)                        {}
func (s *sayer) Drained(session.Channel)                                      {}
func (s *sayer) Closed(session.Channel, wsproto.Code, []byte)                 {}
func (s *sayer) Snapshot(session.Passage) (any, bool)                         { return new(sayer), true }
func (s *sayer) Continue(ch session.Channel, _ any, _ session.Passage) session.Receiver {
	return s.Open(ch, nil)
}
func (s *sayer) say(op wsproto.Opcode, fin bool, p []byte, cut int) { s.sayFrom(op, fin, p, 0, cut) }

// sayFrom sends what stands behind the first bytes of the frame p, in chunks of at most cut bytes.
func (s *sayer) sayFrom(op wsproto.Opcode, fin bool, p []byte, from, cut int) {
	for at := from; at < len(p) || len(p) == 0; at += cut {
		s.ch.SendFrame(&wsproto.Frame{Op: op, Fin: fin, Len: int64(len(p)), Off: int64(at), Data: p[at:min(len(p), at+cut)]})
		if len(p) == 0 {
			return
		}
	}
}

// heard is the messages in b as a client understands them.
func heard(t *testing.T, b []byte) (messages [][]byte) {
	t.Helper()
	var d wsproto.Decoder
	var f wsproto.Frame
	var m []byte
	deflated := false
	for len(b) > 0 {
		n, ok, err := d.Next(b, &wsproto.Limits{Client: true, RSV1: true, MaxMessage: -1}, &f)
		if err != nil || !ok {
			t.Fatalf("the client cannot read on: %v", err)
		}
		b = b[n:]
		if f.Op != wsproto.OpContinuation {
			m, deflated = nil, f.RSV1
		}
		if m = append(m, f.Data...); f.Last() {
			if deflated {
				if m, err = wsproto.Inflate(nil, m, -1); err != nil {
					t.Fatal(err)
				}
			}
			messages = append(messages, m)
		}
	}
	if !d.Idle() {
		t.Fatal("a message has no end")
	}
	return messages
}

func records(n int) []byte {
	var b strings.Builder
	for i := 0; b.Len() < n; i++ {
		fmt.Fprintf(&b, `{"id":%d,"name":"customer %d","open":true,"balance":%d.50},`, i, i*7919%1000, i*104729%100000)
	}
	return []byte(b.String()[:n])
}

func sayers(t *testing.T) (*sayer, *sessiontest.Tape) {
	t.Helper()
	w, _ := sessiontest.NewWorker()
	s := new(sayer)
	return s, accept(w, &session.Route{Service: s}, &session.Upgrade{Request: session.Request{Deflate: true}})
}

// A message of 100 kB that comes in pieces, as from a back end, leaves as small as one that is there at once.
func TestCompressesWhatComesInPieces(t *testing.T) {
	text := records(100_000)
	for _, cut := range []int{len(text), 65536, 16384, 1400, 100} {
		s, c := sayers(t)
		s.say(wsproto.OpText, true, text, cut)
		sent := c.Take()
		if len(sent) > len(text)/4 {
			t.Errorf("in pieces of %d bytes: %d bytes leave", cut, len(sent))
		}
		if got := heard(t, sent); len(got) != 1 || !bytes.Equal(got[0], text) {
			t.Errorf("in pieces of %d bytes: the client hears something else", cut)
		}
		if s.ch.(*Conn).extra.deflate.out.part != nil {
			t.Errorf("in pieces of %d bytes: a buffer is held after the message", cut)
		}
	}
}

// A fragment does not wait for the next, which may come much later.
func TestCompressedFragmentsLeaveAtOnce(t *testing.T) {
	s, c := sayers(t)
	text := records(5000)
	for i := range 3 {
		op := wsproto.OpText
		if i > 0 {
			op = wsproto.OpContinuation
		}
		s.say(op, false, text, 1000)
		if n := len(c.Out.Bytes()); n < 500*(i+1) {
			t.Errorf("%d bytes have left after fragment %d", n, i+1)
		}
	}
	s.say(wsproto.OpContinuation, true, nil, 1)
	if got := heard(t, c.Take()); len(got) != 1 || !bytes.Equal(got[0], bytes.Repeat(text, 3)) {
		t.Error("the client hears something else")
	}
}

// What compressing does not make smaller leaves as it came.
func TestWhatDoesNotShrinkStaysAsItIs(t *testing.T) {
	s, c := sayers(t)
	noise := make([]byte, 200_000)
	random := rand.NewChaCha8([32]byte{})
	_, _ = random.Read(noise)
	s.say(wsproto.OpBinary, true, noise, 30000)
	if got := c.Take(); !bytes.Equal(got, plain(wsproto.OpBinary, true, noise)) {
		t.Errorf("%d bytes leave", len(got))
	}
}

// Any mix of messages, frames and chunks is understood.
func TestCompressedMixes(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	text, noise := records(300_000), make([]byte, 300_000)
	for i := range noise {
		noise[i] = byte(random.Uint32())
	}
	for range 300 {
		s, c := sayers(t)
		var want [][]byte
		for range 1 + random.IntN(4) {
			var m []byte
			op, frames := wsproto.OpBinary, 1+random.IntN(4)
			for i := range frames {
				from := text
				if random.IntN(3) == 0 {
					from = noise
				}
				at := random.IntN(100_000)
				p := from[at : at+random.IntN(1+10<<random.IntN(15))]
				s.say(op, i == frames-1, p, 1+random.IntN(1+len(p)))
				m, op = append(m, p...), wsproto.OpContinuation
			}
			want = append(want, m)
		}
		got := heard(t, c.Take())
		if len(got) != len(want) {
			t.Fatalf("%d messages, want %d", len(got), len(want))
		}
		for i := range got {
			if !bytes.Equal(got[i], want[i]) {
				t.Fatalf("message %d of %d bytes arrives as %d others", i, len(want[i]), len(got[i]))
			}
		}
	}
}

// A message of which a part has left goes on in the new process, also where nothing is compressed any more.
func TestCompressedMessageGoesOn(t *testing.T) {
	text := records(200_000)
	for _, said := range []int{100, 60_000, 100_000} {
		loop := &looptest.Loop[session.Transport]{Time: time.Unix(1e9, 0)}
		s := new(sayer)
		route := &session.Route{Service: s}
		c := &looptest.Conn{}
		ws := Accept(session.NewWorker(loop, 0, 0), c, route, &session.Upgrade{Request: session.Request{Deflate: true}})
		s.ch.SendFrame(&wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: int64(len(text)), Data: text[:said]})
		sent := bytes.Clone(c.Out.Bytes())

		p := new(looptest.Passage[session.Transport])
		what, ok := ws.Snapshot(p)
		if !ok || !what.(*WebSocketSnapshot).Busy() {
			t.Fatalf("kept %v, or is not busy", ok)
		}
		route.Options.Plain = true
		looptest.Carried(t, what).(*WebSocketSnapshot).Continue(session.NewWorker(loop, 0, 0), &session.Snapshot{What: what}, route, p)
		s.sayFrom(wsproto.OpText, true, text, said, 50_000)
		s.say(wsproto.OpText, true, text, len(text))
		sent = append(sent, p.Conns[0].Out.Bytes()...)
		if got := heard(t, sent); len(got) != 2 || !bytes.Equal(got[0], text) || !bytes.Equal(got[1], text) {
			t.Errorf("%d bytes said before: the client hears something else", said)
		}
		if len(sent) < len(text) || len(sent) > len(text)*3/2 {
			t.Errorf("%d bytes said before: %d bytes leave, want one message compressed and one not", said, len(sent))
		}
	}
}

// What goes to many is compressed for those who can read that, once for all of them.
func TestSharedIsCompressed(t *testing.T) {
	var m session.Shared
	text := records(3000)
	m.Add(wsproto.OpText, text)
	m.Add(wsproto.OpText, []byte("short"))
	for range 2 {
		s, c := sayers(t)
		s.ch.SendShared(&m)
		sent := c.Take()
		if got := heard(t, sent); len(sent) > 1000 || len(got) != 2 || !bytes.Equal(got[0], text) || string(got[1]) != "short" {
			t.Errorf("%d messages in %d bytes", len(got), len(sent))
		}
	}
}
