package proxy

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/wsproto"
)

type passage = looptest.Passage[session.Transport]

// reload is what the new process makes of r, with the options o, and of its
// clients. Those keep what they have heard. The connections to back ends that went on are in p.
func (r *rig) reload(o Options, clients ...*client) (next *rig, p *passage) {
	r.t.Helper()
	r.l.Settle()
	next, p = newRig(r.t, o), new(passage)
	next.s.RestoreLoopState(next.w, looptest.Carried(r.t, r.s.SnapshotLoopState(r.w, p)), p)
	for _, c := range clients {
		kept, ok := c.recv.(loophttp.Snapshotter).Snapshot(p)
		if !ok {
			r.t.Fatal("a client cannot go on")
		}
		c.w = next.w
		c.recv = next.s.Continue(c.recorder, looptest.Carried(r.t, kept), p)
	}
	next.s.Start()
	next.l.Settle()
	return next, p
}

func (r *rig) connections(want int64) {
	r.t.Helper()
	if n := r.s.Pool().Backends()[0].Summary().Connections; n != want {
		r.t.Errorf("%d connections to the back end, want %d", n, want)
	}
}

// Pairs go on, and with them the back-pressure in each direction.
func TestReload(t *testing.T) {
	r := newRig(t, Options{MaxPending: 4})
	eager, _ := r.joined()
	eager.text("hello") // more than the back end has taken
	lazy, loud := r.joined()
	lazy.over = true
	loud.Says("more")
	if !eager.paused || !loud.Paused {
		t.Fatal("nobody is held up")
	}
	r, p := r.reload(Options{MaxPending: 4}, eager, lazy)
	r.last(0)
	r.connections(2)
	far, loud := p.Conns[0], p.Conns[1]
	if !eager.paused || !loud.Paused {
		t.Error("a side is read from that the other cannot follow")
	}
	far.Drain()
	lazy.taken()
	if eager.paused || loud.Paused {
		t.Error("a side stays held up")
	}
	far.Says("answer")
	eager.text("bye")
	if string(eager.out) != "answer" || far.Text() != "bye" {
		t.Errorf("client heard %q, back end %q", eager.out, far.Text())
	}
	far.Lose()
	eager.closedWith(t, wsproto.CodeServiceRestart)
	r.connections(1)
}

func shaken(t *testing.T, far *looptest.Conn) {
	t.Helper()
	key := strings.Split(strings.Split(far.Text(), "Sec-WebSocket-Key: ")[1], "\r\n")[0]
	far.Connect()
	far.Says("HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " + string(wsproto.AppendAccept(nil, []byte(key))) + "\r\n\r\n")
	far.Out.Reset()
}

// frames unmasks what a back end was sent.
func frames(t *testing.T, sent []byte) (list []wsproto.Frame) {
	t.Helper()
	var d wsproto.Decoder
	for len(sent) > 0 {
		var f wsproto.Frame
		n, ok, err := d.Next(sent, &wsproto.Limits{MaxMessage: -1}, &f)
		if err != nil || !ok {
			t.Fatalf("the back end cannot read on: %v", err)
		}
		list, sent = append(list, f), sent[n:]
	}
	return list
}

// Frames of which a part has come are completed in both directions, and the Close frame of a
// client that has left is answered once.
func TestReloadFrames(t *testing.T) {
	o := Options{Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b", Target: "/"}}}}
	r := newRig(t, o)
	c := r.open("")
	far := r.last(1)
	shaken(t, far)
	head := &wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 6, Data: []byte("abc")}
	c.recv.Frame(c.recorder, head)
	far.Says("\x82\x04AB")
	sent := append([]byte{}, far.Out.Bytes()...)
	r, p := r.reload(o, c)
	far = p.Conns[0]
	c.recv.Frame(c.recorder, &wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 6, Off: 3, Data: []byte("def")})
	far.Says("CD")
	if list := frames(t, append(sent, far.Out.Bytes()...)); len(list) != 1 || string(list[0].Data) != "abcdef" || string(c.out) != "ABCD" {
		t.Errorf("the back end heard %v, the client %q", list, c.out)
	}
	far.Out.Reset()
	c.ends(wsproto.CodeGoingAway)
	first := append([]byte{}, far.Out.Bytes()...)
	r, p = r.reload(o)
	far = p.Conns[0]
	far.Says("\x82\x01x\x88\x02\x03\xe9")
	if list := frames(t, append(first, far.Out.Bytes()...)); len(list) != 1 || list[0].Op != wsproto.OpClose || !far.Closed {
		t.Errorf("the back end heard %v after its client had left, closed %v", list, far.Closed)
	}
	far.Handler.Closed(nil)
	r.connections(0)
	if n := len(r.s.pools[0].orphans); n != 0 {
		t.Errorf("%d pairs are still known", n)
	}
}

// A back end that was being connected is dialled again, and gets what its client has said, also
// when that has left meanwhile.
func TestReloadWhileDialling(t *testing.T) {
	r := newRig(t, Options{})
	stays, leaves, silent := r.open(""), r.open(""), r.open("")
	stays.text("I stay")
	leaves.text("I was here")
	leaves.ends(wsproto.CodeNormal)
	silent.ends(wsproto.CodeNormal)
	r, _ = r.reload(Options{}, stays)
	r.last(2)
	for _, far := range r.l.Dials {
		far.Connect()
	}
	if gone := r.l.Dials[0]; gone.Text() != "I was here" || !gone.SaidAll {
		t.Errorf("the back end heard %q, got a FIN %v", gone.Text(), gone.SaidAll)
	}
	if far := r.l.Dials[1]; far.Text() != "I stay" || far.Closed || stays.paused {
		t.Errorf("the back end heard %q, closed %v; client paused %v", far.Text(), far.Closed, stays.paused)
	}
}

// A back end that is dialled again is asked the same for its client.
func TestReloadWhileAsking(t *testing.T) {
	o := Options{Forwarding: Forwarding{Client: true}, Targets: []Target{{Addrs: addrs(backEnd), WebSocket: &session.Dialing{Host: "b", Target: "/chat"}}}}
	r := newRig(t, o)
	c := r.openFor(&session.Request{Client: &looptest.Conn{},
		Host: []byte("gw"), Query: []byte("id=7"), Fields: []http1.Field{{Name: []byte("Cookie"), Value: []byte("x=1")}},
	})
	r.last(1).Connect()
	r, _ = r.reload(o, c)
	far := r.last(1)
	far.Connect()
	if got := far.Text(); !strings.HasPrefix(got, "GET /chat?id=7 HTTP/1.1\r\n") || !strings.Contains(got, "\r\nCookie: x=1\r\n") {
		t.Errorf("asked %q", got)
	}
}

// A client keeps the back end that it has when others are configured. Its end is no fault of the
// new one.
func TestReloadOtherBackEnd(t *testing.T) {
	r := newRig(t, Options{Targets: []Target{{URI: "tcp://old", Addrs: addrs(backEnd)}}})
	c, _ := r.joined()
	next := Options{Targets: []Target{{URI: "tcp://new", Addrs: addrs("127.0.0.1:7000")}}}
	r, _ = r.reload(next, c)
	r, p := r.reload(next, c)
	r.last(0)
	r.connections(0)
	c.text("hello")
	if p.Conns[0].Text() != "hello" {
		t.Error("the former back end hears nothing")
	}
	p.Conns[0].Handler.Closed(io.ErrUnexpectedEOF)
	c.closedWith(t, wsproto.CodeServiceRestart)
	if f := r.s.Pool().Backends()[0].Summary(); !f.Up || f.Error != "" {
		t.Errorf("the new back end is said to have failed: %+v", f)
	}
}

// A client that was told to end goes on reading what is on its way to it.
func TestReloadEnding(t *testing.T) {
	r := newRig(t, Options{})
	c, far := r.joined()
	far.Lose()
	r, _ = r.reload(Options{}, c)
	r.last(0)
	c.text("too late")
	r.last(0)
	c.closedWith(t, wsproto.CodeServiceRestart)
	c.ends(wsproto.CodeServiceRestart)
}

// Prepared connections wait on, with what the back end has said, unless they lead elsewhere now.
func TestReloadPrepared(t *testing.T) {
	r := prepared(t, 2)
	r.l.Dials[1].Says("hi")
	o := Options{Strategy: mode.Prepared, Prepared: 2}
	r, _ = r.reload(o)
	r.last(0)
	r.connections(2)
	c := r.open("")
	if n, _ := r.s.Waiting(); string(c.out) != "hi" || n != 1 {
		t.Errorf("the client heard %q, %d connections wait", c.out, n)
	}
	o.Targets = []Target{{URI: "tcp://new", Addrs: addrs("127.0.0.1:7000")}}
	r, p := r.reload(o, c)
	r.last(2)
	if n, _ := r.s.Waiting(); !p.Conns[0].Closed || n != 0 {
		t.Errorf("%d connections to the former back end wait", n)
	}
}

// The new process knows whether the back end works, and says nothing else for a moment.
func TestReloadWatch(t *testing.T) {
	said := make(chan bool, 9)
	o := Options{Upstream: upstream.Options{MaxBackoff: time.Hour, OnAvailability: func(up bool) { said <- up }}}
	// A backend that is down is probed at once, and the result would race with Stop.
	o.Targets = []Target{{Addrs: addrs(backEnd), Probe: func(ctx context.Context, _ netip.AddrPort) error {
		<-ctx.Done()
		return ctx.Err()
	}}}
	for _, gone := range []bool{false, true} {
		r := newRig(t, o)
		r.s.upstreams.RestoreAvailability(gone, outage.Snapshot(r.s.stats()))
		r.s.Pool().Backends()[0].Probed(errors.New("x"))
		r, _ = r.reload(o)
		var got []bool
		for len(said) > 0 {
			got = append(got, <-said)
		}
		if gone && (len(got) != 1 || got[0]) || !gone && len(got) != 0 {
			t.Errorf("gone %v: told %v when the service has started", gone, got)
		}
		r.s.Stop()
		if n := r.s.Pool().Backends()[0].Summary().Probes; n != [2]uint64{1, 0} {
			t.Errorf("gone %v: probes %v", gone, n)
		}
	}
}
