package reverse

import (
	"bytes"
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/wsproto"
)

func TestMessages(t *testing.T) {
	for bytes, want := range map[string]socksMessage{
		"\x05\x02\x00\xfe\x00\x00\x00\x0apipe://foo\x00\x00\x00":                                   {code: 2, uri: "pipe://foo"},
		"\x05\x00\x00\xfe\x00\x00\x00\x1ahttp://localhost:8081/app1\x00\x1f\x91":                   {uri: "http://localhost:8081/app1", port: 8081},
		"\x05\x00\x00\x01\xcb\x00\x71\x09\x12\x67":                                                 clientReply(someClient),
		"\x05\x00\x00\x04\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00\x50": clientReply(netip.MustParseAddrPort("[2001:db8::1]:80")),
		"\x05\x01\x00\x03\x01a\x00\x50":                                                            {code: 1, uri: "a", port: 80},
	} {
		for cut := range len(bytes) {
			if _, n, err := parseSOCKS([]byte(bytes[:cut])); n != 0 || err != nil {
				t.Errorf("% x: %d, %v", bytes[:cut], n, err)
			}
		}
		if got, n, err := parseSOCKS([]byte(bytes + "data")); got != want || n != len(bytes) || err != nil {
			t.Errorf("% x: %+v, %d, %v", bytes, got, n, err)
		}
		if got := string(want.append(nil)); got != bytes && bytes[3] != addressDomain {
			t.Errorf("%+v is written as % x", want, got)
		}
	}
	for _, bad := range []string{"GET / HTTP/1.1", "\x05\x02\x00\x07........", "\x05\x02\x00\xfe\xff\xff\xff\xff"} {
		if _, _, err := parseSOCKS([]byte(bad)); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

func FuzzMessage(f *testing.F) {
	f.Add(clientReply(someClient).append(nil))
	f.Add(socksMessage{code: 2, uri: office}.append(nil))
	f.Fuzz(func(t *testing.T, p []byte) {
		m, n, _ := parseSOCKS(p)
		if n == 0 || m.uri == "" && !m.addr.IsValid() {
			return
		}
		if again, _, err := parseSOCKS(m.append(nil)); again != m || n > len(p) {
			t.Errorf("%+v of %d bytes is read again as %+v: %v", m, n, again, err)
		}
	})
}

// A script is the other gateway as bytes: the carrier of a conn that stands in for a socket.
type script struct{ written []byte }

func (s *script) Take(p []byte) (int, bool) { s.written = append(s.written, p...); return len(p), true }
func (*script) Delivered(int)               {}
func (*script) End()                        {}
func (*script) Release(bool)                {}
func (*script) Addr() netip.AddrPort        { return someClient }
func (*script) Lasts() bool                 { return false }

// play gives x bytes in pieces, each in a turn, and then its end.
func play(l *engine.Loop, x func() *engine.Carried, size int, parts ...[]byte) {
	for _, p := range parts {
		for piece := range slices.Chunk(bytes.Clone(p), size) {
			session.OnLoop(context.Background(), l, func() { x().Receive(piece) })
		}
	}
	session.OnLoop(context.Background(), l, func() { x().ReceiveEnd() })
	session.OnLoop(context.Background(), l, func() {})
}

func frames(list ...frame) (b []byte) {
	for _, f := range list {
		b = f.append(b)
	}
	return b
}

// ofAClient is all that can be said of stream 1.
var ofAClient = frames(frame{typeData, 1, []byte("hello")}, frame{typeWindowUpdate, 1, []byte{0, 0, 1, 0}}, frame{typeAck, 0, make([]byte, 8)}, frame{99, 1, []byte("of a later release")}, frame{typeCloseWrite, 1, nil})

// fromInside is what an inner gateway says in each protocol, before it waits for an answer and after.
var fromInside = [][2][]byte{
	{
		slices.Concat(greeting, frames(jsonFrame(typeHello, hello{Format: 1, Link: "x"}))),
		slices.Concat(frames(jsonFrame(typeBind, bindRequest{Names: []bindName{{Name: office}}}), frame{typeAccept, 1, nil}), ofAClient),
	},
	{slices.Concat([]byte{5, 1, 0}, socksMessage{code: commandBind, uri: office}.append(nil)), []byte("hello")},
}

// feedOuter sends p to an outer gateway at which a client waits. It returns what the client has read.
func feedOuter(t *testing.T, p [2][]byte, webSocket bool, size int) (read []byte) {
	e, _ := newEngine(t, 1)
	l, n := e.Loop(0), &OuterName{Name: Name{URI: office, Addr: engine.PipeAddr("office")}, Timeout: time.Hour}
	o := NewOuter(e, OuterOptions{Names: []*OuterName{n}, Log: slog.New(slog.DiscardHandler), OnChange: func() {}, Canonical: func(s string) string { return s }})
	var x *engine.Carried
	session.OnLoop(context.Background(), l, func() {
		l.Dial(n.Addr, 0, func(*engine.Conn) engine.Handler { return reader{read: &read} })
		x = l.Carry(new(script))
		x.Accept(someClient, func(c *engine.Conn) engine.Handler { return o.Accept(c, webSocket, Peer{Addr: someClient}) })
	})
	play(l, func() *engine.Carried { return x }, size, p[:]...)
	e.Stop(context.Background())
	if n.waiting.Load() != 0 || n.clients.Load() != 0 {
		t.Errorf("%d clients wait and %d are in tunnels after the end", n.waiting.Load(), n.clients.Load())
	}
	return read
}

type reader struct {
	session.Ignore
	read *[]byte
}

func (r reader) Data(p []byte) { *r.read = append(*r.read, p...) }

func asMessages(parts [2][]byte, size int) (framed [2][]byte) {
	for i, p := range parts {
		for piece := range slices.Chunk(p, size) {
			framed[i] = wsproto.AppendMaskedFrame(framed[i], wsproto.OpBinary, piece, [4]byte{1, 2, 3, 4})
		}
	}
	return framed
}

// However the bytes of either protocol are cut, into reads or into messages, the client gets its data.
func TestEverySplit(t *testing.T) {
	testkit.Slow(t)
	for _, p := range fromInside {
		for size := 1; size <= 128; size++ {
			if plain, framed := feedOuter(t, p, false, size), feedOuter(t, asMessages(p, size), true, 7); string(plain) != "hello" || string(framed) != "hello" {
				t.Fatalf("% x in pieces of %d: the client reads %q, over a WebSocket %q", p[0][:4], size, plain, framed)
			}
		}
	}
}

// No bytes make an outer gateway panic, or lose count of a client.
func FuzzOuter(f *testing.F) {
	for _, p := range fromInside {
		f.Add(p[0], p[1], false, uint8(200))
		f.Add(asMessages(p, 50)[0], asMessages(p, 50)[1], true, uint8(20))
	}
	f.Fuzz(func(t *testing.T, first, then []byte, webSocket bool, size uint8) {
		feedOuter(t, [2][]byte{first, then}, webSocket, int(size)+1)
	})
}

// The same for an inner one.
func FuzzInner(f *testing.F) {
	f.Add(slices.Concat([]byte{5, methodLink}, frames(jsonFrame(typeWelcome, welcome{Format: 1, Loops: 1}), jsonFrame(typeHelloReply, helloReply{}),
		jsonFrame(typeBindReply, bindReply{Loops: 1, Names: []bindResult{{Name: office}}}), frame{typeOpen, 1, append(clientReply(someClient).append(nil), office...)}), ofAClient), uint8(0))
	f.Add(slices.Concat([]byte{5, methodDedicated}, socksMessage{uri: office}.append(nil), clientReply(someClient).append(nil), []byte("hello")), uint8(0))
	f.Fuzz(func(t *testing.T, p []byte, size uint8) {
		e, log := newEngine(t, 1)
		n := &InnerName{Name: Name{URI: office}, RawURI: office, Ready: func() bool { return true }, Open: func(c *engine.Conn, _ netip.AddrPort) engine.Handler { return echo{c: c} }}
		var first *engine.Carried
		NewInner(e, InnerOptions{
			Names: []*InnerName{n}, MaxBackoff: time.Hour, IdleConns: 1, Log: log.Logger(),
			Resolve: func(string) ([]netip.AddrPort, bool) { return []netip.AddrPort{someClient}, false },
			Dial: func(l *engine.Loop, _ Endpoint, open func(session.Transport) session.Handler) {
				s := new(script)
				x := l.Carry(s)
				if x.Dial(func(c *engine.Conn) engine.Handler { return open(c) }); first == nil {
					first = x
					l.Post(func() { x.Connect(s, 0) })
				}
			},
		}).Start()
		testkit.Must(0, session.OnLoop(context.Background(), e.Loop(0), func() {}))
		play(e.Loop(0), func() *engine.Carried { return first }, int(size)+1, p)
		if e.Stop(context.Background()); n.clients.Load() != 0 {
			t.Errorf("%d clients are in tunnels after the end", n.clients.Load())
		}
	})
}
