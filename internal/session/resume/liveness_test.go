package resume

import (
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

const testSilence = 4 * time.Second

// wait lets d pass, and fires the timer of the link at every tick.
func (p *peer) wait(d time.Duration) {
	for ; d > 0 && p.socket.link != nil; d -= session.Tick {
		p.owner.loop.Advance(session.Tick)
		p.Handler.Timeout()
	}
	p.owner.loop.Settle()
}

func TestSilentClientIsGoneAfterTheGracePeriod(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		silence  time.Duration
		inFlight int
		after    time.Duration // 0 for never
	}{
		"idle":                      {testSilence, 0, testSilence + testGrace},
		"behind a message":          {testSilence, slowestLink - 100, testSilence + testGrace + time.Second},
		"behind an oversized one":   {testSilence, 2 * testWindow, 0},
		"without kz:client.silence": {0, 0, 0},
	} {
		o := newOwner(t)
		o.options.Silence = tt.silence
		p := o.begin()
		if payload := make([]byte, tt.inFlight); tt.inFlight > 0 {
			o.service.send(wsproto.Frame{Op: wsproto.OpBinary, Len: int64(len(payload)), Data: payload})
			o.service.send(wsproto.Frame{Op: wsproto.OpContinuation, Fin: true})
		}
		if p.wait(testSilence + testGrace - 300*time.Millisecond); tt.after > testSilence+testGrace {
			p.wait(tt.after - testSilence - testGrace)
		}
		if o.service.closed != 0 {
			t.Errorf("%s: the backend was closed early", name)
		}
		if p.wait(300 * time.Millisecond); tt.after == 0 {
			p.wait(5 * time.Minute)
		}
		if isGone := o.service.closed == wsproto.CodeAbnormal && o.options.Stats.Expired.Load() == 1; isGone != (tt.after > 0) {
			t.Errorf("%s: gone is %v", name, isGone)
		}
	}
}

// wantGoneAfter checks that the backend of a silent client is closed after d, and no sooner.
func (p *peer) wantGoneAfter(d time.Duration) {
	o := p.owner
	o.t.Helper()
	const margin = 300 * time.Millisecond
	if p.wait(d - margin); o.service.closed != 0 {
		o.t.Error("the backend was closed early")
	}
	if p.wait(2 * margin); o.service.closed != wsproto.CodeAbnormal {
		o.t.Errorf("the backend is open after %v", d)
	}
}

func TestQueuedMessagesDoNotHideASilentClient(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	o.options.Silence, o.options.Window = testSilence, 256<<10
	p := o.begin()
	for range 200 {
		o.service.say(strings.Repeat("x", slowestLink/2))
	}
	p.wantGoneAfter(testSilence + testGrace + time.Second/2)
}

// A lossyConn loses all packets from a time on.
type lossyConn struct {
	*looptest.Conn
	loop  session.Loop
	since time.Time
}

func (c lossyConn) Unanswered() time.Duration { return max(c.loop.Now().Sub(c.since), 0) }

func TestLongMessageDoesNotHideAHostThatAcknowledgesNothing(t *testing.T) {
	t.Parallel()
	for _, size := range []int{200 << 10, 600 << 10} {
		o := newOwner(t)
		o.options.Silence, o.options.Window = testSilence, 256<<10
		const lostAfter = 10 * time.Second
		p := &peer{wire: newWire(), owner: o}
		conn := lossyConn{p.Conn, o.loop, o.loop.Now().Add(lostAfter)}
		p.socket, _ = o.AcceptSocket(conn, o.route, o.options, &Request{Word: []byte("word")}, new(session.Upgrade))
		o.service.send(wsproto.Frame{Op: wsproto.OpBinary, Len: int64(size), Data: make([]byte, size)})
		o.service.send(wsproto.Frame{Op: wsproto.OpContinuation, Fin: true})
		p.wantGoneAfter(lostAfter + testSilence + testGrace)
	}
}

func TestSuspectedLinkStaysInUse(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	o.options.Silence = testSilence
	p := o.begin()
	for _, b := range masked("slow") {
		p.wait(testGrace)
		if ping := p.Out.Next(p.Out.Len()); len(ping) != 2 || ping[0] != 0x89 {
			t.Fatalf("got %q, want a Ping", ping)
		}
		p.Handler.Data([]byte{b})
	}
	if got := strings.Join(o.service.got, " "); got != "slow" || o.service.closed != 0 {
		t.Errorf("the backend got %q, and the code %d", got, o.service.closed)
	}
}

func TestProgressReportsAreAcknowledgements(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	p := o.begin()
	p.socket.link.SetProgress(true)
	upload := masked("upload")
	p.Handler.Data(upload[:7])
	o.loop.Advance(time.Second)
	p.Handler.Data(upload[7:])
	p.want("~A$ 0")
	long := strings.Repeat("x", 20000)
	o.service.say(long)
	p.want("~A$ 1 20000", long)

	o.loop.Advance(2 * time.Second)
	next := &peer{wire: newWire(), owner: o, secret: p.secret}
	p.socket.Reattach(next.Conn, o.route, &Request{Word: []byte("word")}, &session.Upgrade{Progress: true})
	next.want("~Rword 2000")
}

// A message that is larger than the window is not kept, so a cut in it ends the session.
func TestCutInAnOversizedMessageEndsTheSessionOnce(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	p := o.begin()
	half := make([]byte, 2*testWindow)
	o.service.send(wsproto.Frame{Op: wsproto.OpBinary, Len: int64(len(half)), Data: half})
	o.service.send(wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: int64(len(half)), Data: half})
	p.cut()
	next := p.back()
	next.send("~C$ 1 0")
	next.want("~Xword 1006 session lost")
	o.wantNothingLeft()
}

func TestUpgradeKeepsTheSilenceLimitBehindAMessage(t *testing.T) {
	t.Parallel()
	o := newOwner(t)
	o.options.Silence = testSilence
	p := o.begin()
	o.service.send(wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 1, Data: []byte{0}})
	kept := o.upgrade(func(about *session.Snapshot, p session.Passage) {
		o.options.Silence = testSilence // of the new process
		o.RestoreSocket(about.What.(*SocketSnapshot), about, o.route, o.options, p)
	})
	p.Conn, p.socket = kept[0], o.Find(p.socket.id()).(*Socket)
	p.wantGoneAfter(testSilence + testGrace)
}
