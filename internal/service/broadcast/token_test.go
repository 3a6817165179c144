package broadcast

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
)

// A WebSocket client learns the token from its first message, and takes markers with any other token for feed data.
func TestReloadClosesWebSocketsThatDoNotKnowTheToken(t *testing.T) {
	const close1012 = "\x88\x02\x03\xf4"
	off, on := Options{}, Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Second}}

	// A reload returns the new rig and its feed.
	type reload func(*rig, *looptest.Conn, Options, []*websocket.Conn) (*rig, *looptest.Conn)
	reassign := func(r *rig, sockets []*websocket.Conn) {
		for _, ws := range sockets {
			session.Reassign(ws, &session.Route{Service: r.s}, nil)
		}
	}
	inPlace := func(r *rig, feed *looptest.Conn, o Options, sockets []*websocket.Conn) (*rig, *looptest.Conn) {
		r.replace(o)
		feed.Says("before adoption")
		r.settle()
		reassign(r, sockets)
		return r, feed
	}
	// successor is a service on the same loops that inherits nothing.
	successor := func(r *rig, o Options) *Service {
		o.State, o.Workers, o.BackEnds = NewState(len(r.workers)), r.s.o.Workers, r.s.o.BackEnds
		return newService(o)
	}
	connect := func(r *rig) *looptest.Conn {
		r.s.Start()
		r.settle()
		r.last(2).Connect()
		return r.last(2)
	}
	rename := func(r *rig, _ *looptest.Conn, o Options, sockets []*websocket.Conn) (*rig, *looptest.Conn) {
		r.s = successor(r, o)
		reassign(r, sockets)
		return r, connect(r)
	}
	upgrade := func(sameName bool) reload {
		return func(r *rig, _ *looptest.Conn, o Options, sockets []*websocket.Conn) (*rig, *looptest.Conn) {
			old, p := r.s, new(passage)
			r.s = successor(r, o)
			for _, ws := range sockets { // on the second loop, which may be restored first
				r.s.Continue(ws, nil, p)
			}
			if !sameName {
				return r, connect(r)
			}
			r.s.RestoreLoopState(r.workers[0], looptest.Carried(r.t, old.SnapshotLoopState(r.workers[0], p)), p)
			r.settle()
			r.s.Start()
			return r, p.Conns[0]
		}
	}

	for _, c := range []struct {
		name    string
		reload  reload
		configs []Options
		closes  bool
	}{
		{"unchanged", inPlace, []Options{on, on}, false},
		{"never on", inPlace, []Options{off, off}, false},
		{"turned off", inPlace, []Options{on, off}, false},
		{"turned on", inPlace, []Options{off, on}, true},
		{"turned off and on", inPlace, []Options{on, off, on}, true},
		{"another service", rename, []Options{on, on}, true},
		{"renamed while off", rename, []Options{off, off}, false},
		{"upgrade", upgrade(true), []Options{on, on}, false},
		{"upgrade, turned off", upgrade(true), []Options{on, off}, false},
		{"upgrade, turned on", upgrade(true), []Options{off, on}, true},
		{"upgrade, renamed", upgrade(false), []Options{on, on}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, 2, c.configs[0])
			feed, route := r.start(), &session.Route{Service: r.s}
			follower, plain := new(looptest.Conn), new(looptest.Conn)
			sockets := []*websocket.Conn{
				websocket.Accept(r.workers[1], follower, route, &session.Upgrade{Request: session.Request{Since: []byte{}}}),
				websocket.Accept(r.workers[1], plain, route, new(session.Upgrade)),
			}
			feed.Says("first")
			r.settle()
			known := "" // the prefix of the markers that the client hides
			if r.s.index != nil {
				known = "\uf0ffP" + r.s.index.token
			}
			for _, o := range c.configs[1:] {
				r, feed = c.reload(r, feed, o, sockets)
			}
			feed.Says("last")
			r.settle()

			got := follower.Text()
			if markers := strings.Count(got, "\uf0ff"); markers > 0 && (known == "" || strings.Count(got, known) != markers) {
				t.Errorf("markers reach the application: %q", got)
			}
			if strings.HasSuffix(got, close1012) != c.closes || strings.Contains(got, "last") == c.closes {
				t.Errorf("got %q, want it closed: %t", got, c.closes)
			}
			if got := plain.Text(); !strings.HasSuffix(got, "last") {
				t.Errorf("a client that did not opt in got %q", got)
			}
		})
	}
}

func TestEventStreamContinuesUnderANewToken(t *testing.T) {
	r := newRig(t, 1, Options{})
	feed, c := r.start(), new(traveller) // like an event stream, it follows and is not a WebSocket
	c.comes(r, 0)
	r.replace(Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Second}})
	r.s.Adopt(c, c.recv)
	feed.Says("a")
	r.settle()
	if got := c.recorder.heard(); got != "a" {
		t.Errorf("heard %q", got)
	}
}

// A client that connects while resuming is off gets no token, but bursts from before the reload may still be on their way.
func TestNoMarkersAfterResumeIsTurnedOff(t *testing.T) {
	r := newRig(t, 2, Options{Resume: Resume{Bytes: 1 << 20, Skew: time.Second}})
	feed, earlier := r.start(), new(traveller)
	earlier.comes(r, 1)
	earlier.bursts = nil
	feed.Says("a")
	r.loops[0].Settle() // the second loop lags
	source := new(flow)
	r.s.index.markDown()
	r.s.markGap(source)
	r.s.publish(burst("b"), source)

	r.replace(Options{})
	follower := new(looptest.Conn)
	websocket.Accept(r.workers[1], follower, &session.Route{Service: r.s}, &session.Upgrade{Request: session.Request{Since: []byte{}}})
	r.settle()

	if got, want := follower.Text(), "\x82\x01a\x82\x01b"; got != want {
		t.Errorf("the new client got %q, want %q", got, want)
	}
	if got := earlier.recorder.heard(); got != "a b" {
		t.Errorf("the earlier client got %q, want %q", got, "a b")
	}
	if n := source.pending.Load(); n != 0 {
		t.Errorf("%d bytes still count against the source", n)
	}
}
