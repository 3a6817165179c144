package reverse

import (
	"testing"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A streamPassage transfers the conns of streams, by fd, and no sockets.
type streamPassage map[int]*engine.Kept

func (streamPassage) Save(session.Transport) (int, bool)                    { return 0, false }
func (streamPassage) Continue(int, func(session.Transport) session.Handler) {}
func (p streamPassage) Carry(fd int, x *engine.Carried)                     { p[fd].CarriedBy(x) }

func onLoop(t *testing.T, l *engine.Loop, fn func()) {
	t.Helper()
	if err := session.OnLoop(t.Context(), l, fn); err != nil {
		t.Fatal(err)
	}
}

// A process is an outer or an inner gateway with one loop, on one side of a reload.
type process struct {
	loop     *engine.Loop
	withLink func(fn func(*link)) // calls fn on the loop with a new link
	snapshot func(*engine.Loop, session.Passage) *Snapshot
	restore  func(*engine.Loop, *Snapshot, Passage)
}

func newOuterProcess(t *testing.T) process {
	o := newTestOuter(t, "outer", 1)
	l := o.engine.Loop(0)
	withLink := func(fn func(*link)) { onLoop(t, l, func() { fn(&o.shards[0].newLink("link").link) }) }
	return process{l, withLink, o.Snapshot, o.Restore}
}

func newInnerProcess(t *testing.T) process {
	in := newSteppedInner(t)
	withLink := func(fn func(*link)) {
		k := in.connect(helloAnswered, officeBound)
		onLoop(t, k.loop, func() { fn(k) })
	}
	return process{in.connector.loop, withLink, in.Snapshot, in.Restore}
}

// pausedStream opens a stream whose service does not read.
func pausedStream(k *link, id uint32) (s *stream, conn *engine.Conn) {
	s = k.newStream(id, &Name{URI: office})
	s.conn = k.loop.Carry(s)
	s.conn.Accept(engine.PipeAddr("office"), func(c *engine.Conn) engine.Handler {
		conn = c
		c.Pause()
		return session.Ignore{}
	})
	return s, conn
}

// A slow client gets a response that had arrived whole when its link closed, however many reloads follow.
func TestStreamOfAClosedLinkSurvivesReloads(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) process{"outer": newOuterProcess, "inner": newInnerProcess} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := start(t)
			r := &lateReader{result: make(chan string, 2)}
			var conn *engine.Conn
			p.withLink(func(k *link) {
				var s *stream
				s, conn = pausedStream(k, 1)
				_ = s.handleFrame(frame{typ: typeData, payload: []byte("response")})
				_ = s.handleFrame(frame{typ: typeCloseWrite})
				k.close(errBye)
			})
			for range 2 {
				var snap *Snapshot
				var kept engine.Kept
				onLoop(t, p.loop, func() {
					snap = p.snapshot(p.loop, streamPassage{})
					kept, _ = conn.Keep()
					conn.SetHandler(session.Ignore{})
				})
				snap, p = looptest.Carried(t, snap).(*Snapshot), start(t)
				onLoop(t, p.loop, func() {
					p.restore(p.loop, snap, streamPassage{kept.FD: &kept})
					p.loop.Continue(&kept, nil, func(c *engine.Conn) engine.Handler { conn = c; return r })
				})
				if len(r.result) > 0 {
					t.Fatalf("the reload has ended the conn: %s", <-r.result)
				}
			}
			onLoop(t, p.loop, conn.Resume)
			testkit.Eventually(t, "the end of the conn", func() bool { return len(r.result) > 0 })
			if got := <-r.result; got != "response" {
				t.Errorf("got %q", got)
			}
			onLoop(t, p.loop, conn.Abort)
			onLoop(t, p.loop, func() {
				for _, k := range p.snapshot(p.loop, streamPassage{}).Links {
					if len(k.Streams) > 0 {
						t.Errorf("after the conn has closed, the snapshot still has %+v", k.Streams)
					}
				}
			})
		})
	}
}

// Timeouts wait for a conn that is still sending, so a reload must not make unacknowledged data look delivered.
func TestRestoredStreamIsSendingUntilAcknowledged(t *testing.T) {
	t.Parallel()
	old, next := newSteppedInner(t), newSteppedInner(t)
	k := old.connect(helloAnswered, officeBound)
	var snap *Snapshot
	var kept engine.Kept
	old.step(func() {
		s, conn := pausedStream(k, 1)
		s.Take([]byte("request"))
		snap = old.Snapshot(k.loop, streamPassage{})
		kept, _ = conn.Keep()
	})
	var conn *engine.Conn
	next.step(func() {
		l := next.connector.loop
		next.Restore(l, snap, streamPassage{kept.FD: &kept})
		l.Continue(&kept, nil, func(c *engine.Conn) engine.Handler { conn = c; return session.Ignore{} })
		if !conn.Sending() {
			t.Error("the conn is not sending, although its data is unacknowledged")
		}
	})
	next.connect(jsonFrame(typeHelloReply, helloReply{uint64(len(snap.Links[0].Log))}))
	next.step(func() {
		if conn.Sending() {
			t.Error("the conn is still sending after the acknowledgment")
		}
	})
}
