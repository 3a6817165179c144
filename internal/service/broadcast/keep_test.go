package broadcast

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/loophttp"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

type passage = looptest.Passage[session.Transport]

// reload is what the new process makes of r, with so many loops and the options o, and of its
// clients. Those keep what they have heard.
func (r *rig) reload(loops int, o Options, clients ...*client) (*rig, *passage) {
	r.t.Helper()
	r.settle()
	defer r.s.Hold()()
	next := newRig(r.t, loops, o)
	var backEnd *passage
	for i, w := range r.workers {
		to := next.workers[i%loops]
		p := new(passage)
		if i == 0 {
			backEnd = p
		}
		next.s.RestoreLoopState(to, looptest.Carried(r.t, r.s.SnapshotLoopState(w, p)), p)
		for _, c := range clients {
			if c.w != w {
				continue
			}
			kept, ok := c.recv.(loophttp.Snapshotter).Snapshot(p)
			if !ok {
				r.t.Fatal("a client cannot go on")
			}
			c.w = to
			c.recv = next.s.Continue(c.recorder, looptest.Carried(r.t, kept), p)
		}
	}
	next.s.Start()
	next.settle()
	return next, backEnd
}

// The connection to the back end and everybody's place in what it says go on.
func TestReload(t *testing.T) {
	for _, loops := range []int{3, 2, 1} {
		r := newRig(t, 2, Options{})
		b := r.start()
		quick, slow, slower := r.open(0), r.open(0), r.open(1)
		b.Says("a")
		r.settle()
		slow.over, slower.over = true, true
		b.Says("b")
		r.settle()
		b.Says("c")
		r, p := r.reload(loops, Options{}, quick, slow, slower)
		if len(r.loops[0].Dials) != 0 {
			t.Errorf("%d loops: the back end was dialled again", loops)
		}
		b = p.Conns[0]
		b.Says("d")
		r.settle()
		quick.hears(t, "the quick", "a b c d")
		for _, c := range []*client{slow, slower} {
			c.over = false
			c.recv.Drained(c.recorder)
			c.hears(t, "the slow", "a b c d")
		}
		for i := range r.s.hubs {
			if h := &r.s.hubs[i]; h.behind != 0 || len(h.backlog.bursts) != 0 || h.restoredBacklog != nil {
				t.Errorf("hub %d keeps %d bursts", i, len(h.backlog.bursts))
			}
		}
		if n := r.s.BackEnds()[0].Summary().Connections; n != 1 {
			t.Errorf("%d connections to the back end", n)
		}
		b.Lose()
		r.loops[0].Advance(time.Minute)
		r.last(1)
	}
}

// New limits hold from the first moment on, and a back end that is none any more is left.
func TestReloadChanges(t *testing.T) {
	r := newRig(t, 1, Options{MaxPending: 1 << 10})
	b := r.start()
	slow := r.open(0)
	slow.over = true
	for range 4 {
		b.Says(strings.Repeat("x", 100))
		r.settle()
	}
	other := []BackEnd{{URI: "tcp://other", Addrs: addrs("127.0.0.1:7000")}}
	r, _ = r.reload(1, Options{MaxPending: 300, DropOldest: true, BackEnds: other}, slow)
	if len(r.loops[0].Dials) != 1 {
		t.Error("the new back end was not dialled")
	}
	slow.over = false
	slow.recv.Drained(slow.recorder)
	if n := len(slow.bursts); n != 1 || r.s.dropped.Load() != 3 {
		t.Errorf("%d messages of 4 came, %d are known to be dropped", n, r.s.dropped.Load())
	}
	r, _ = r.reload(1, Options{BackEnds: other}, slow)
	if r.s.dropped.Load() != 3 {
		t.Error("the count of dropped messages begins again")
	}
}

// Half messages of clients and of a connection to a back end are completed.
func TestReloadHalfMessages(t *testing.T) {
	ws := []BackEnd{{Addrs: addrs("127.0.0.1:6000"), WebSocket: &session.Dialing{Host: "b", Target: "/"}}}
	o := Options{EchoClients: true, BackEnds: ws}
	r := newRig(t, 2, o)
	b := r.start()
	key := strings.Split(strings.Split(b.Text(), "Sec-WebSocket-Key: ")[1], "\r\n")[0]
	b.Says("HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " + string(wsproto.AppendAccept(nil, []byte(key))) + "\r\n\r\n")
	speaker, other := r.open(0), r.open(1)
	speaker.says(wsproto.OpText, false, "he")
	b.Says("\x01\x02AB\x80\x04C")
	r, p := r.reload(2, o, speaker, other)
	speaker.says(wsproto.OpContinuation, true, "llo")
	r.settle()
	p.Conns[0].Says("DEF")
	r.settle()
	other.hears(t, "the other", "hello ABCDEF")
}

// A datagram that comes while nobody listens is heard by the new process.
func TestReloadDatagrams(t *testing.T) {
	at := netip.MustParseAddrPort(freeport.At(t, "127.0.0.1"))
	o := Options{BackEnds: []BackEnd{{URI: "udp://a", UDP: true, Addrs: func() []netip.AddrPort { return []netip.AddrPort{at} }}}}
	r := newRig(t, 1, o)
	listener := r.open(0)
	r.loops[0].Posted = make(chan func(), 10)
	r.s.Start()
	for r.s.BackEnds()[0].Summary().Connections == 0 {
		time.Sleep(time.Millisecond)
	}
	from, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(at))
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	say := func(s string) {
		if _, err := from.Write([]byte(s)); err != nil {
			t.Fatal(err)
		}
	}
	say("one")
	(<-r.loops[0].Posted)()
	goOn := r.s.Hold()
	say("two")
	kept := r.s.SnapshotLoopState(r.workers[0], nil).(*KeptLoop)
	if len(kept.Files()) != 1 {
		t.Fatalf("files %v", kept.Files())
	}
	// The new process has the same descriptors; here it gets one of its own.
	kept.Service.Sockets[0].FD = duplicate(t, kept.Files()[0])
	next := newRig(t, 1, o)
	next.s.RestoreLoopState(next.workers[0], looptest.Carried(t, kept), nil)
	listener.recv = next.s.Continue(listener.recorder, nil, nil)
	next.loops[0].Posted = make(chan func(), 10)
	next.s.Start()
	(<-next.loops[0].Posted)()
	next.s.Stop()
	goOn()
	r.s.Stop()
	listener.hears(t, "the subscriber", "one two")
}

func duplicate(t *testing.T, fd int) int {
	t.Helper()
	d, err := unix.Dup(fd)
	if err != nil {
		t.Fatal(err)
	}
	return d
}
