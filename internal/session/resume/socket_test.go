package resume

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

func TestReturnGetsWhatItMissed(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	o.service.say("one", "two")
	p.send("a", "b")
	p.cut()
	o.service.say("three")
	if about, _ := o.w.About(p.socket); about.Absent == 0 || o.budget.conns != 1 || o.service.closed != 0 {
		t.Fatalf("absent for %v, %d connections reserved, service closed with %d", about.Absent, o.budget.conns, o.service.closed)
	}
	p = p.back()
	p.send("~C$ 1 1")
	p.want("~C$ 2", "two", "three")
	p.send("c", "~E$ 4000 bye")
	p.want("~A$ 4")
	if s := o.service; !slices.Equal(s.got, []string{"a", "b", "c"}) || s.closed != 4000 || s.reason != "bye" || p.closeCode != 4000 {
		t.Errorf("the service got %q and %d %q, the client %d", s.got, s.closed, s.reason, p.closeCode)
	}
	p.sayClose(4000)
	if o.Len() != 0 {
		t.Error("the session lingers although its client has confirmed the end")
	}
	o.wantNothingLeft()
}

func TestDisplacedConnectionIsFenced(t *testing.T) {
	o := newOwner(t)
	old := o.begin()
	p := old.back()
	p.send("~C$ 1 0", "a")
	old.send("a")
	old.cut()
	o.service.say("one")
	p.want("~C$ 0", "one")
	if !old.Aborted || len(o.service.got) != 1 {
		t.Errorf("aborted %v; the service got %q", old.Aborted, o.service.got)
	}
}

func TestInvalidReturnDisturbsNobody(t *testing.T) {
	for name, first := range map[string]string{
		"another secret": "~CAAAAAAAAAAAAAAAAAAAAAA 9 0",
		"a message":      "hello",
		"an end":         "~E$ 1000 ",
		"no count":       "~C$ 9",
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			p := o.begin()
			intruder := p.back()
			intruder.send(first, "~C$ 9 0", "more")
			intruder.want("~Xword 1006 session lost")
			o.service.say("one")
			p.want("one")
			if len(o.service.got) > 0 || o.options.Stats.Returns[Denied].Load() != 1 {
				t.Errorf("the service got %q", o.service.got)
			}
		})
	}
}

func TestOnlyTheSameUserReturns(t *testing.T) {
	s := newOwner(t).begin().socket
	for user, want := range map[string]Result{"joe": Resumed, "ann": Denied, "": Denied} {
		if got := s.Verify(&Request{Intent: ResumeSocket}, user); got != want {
			t.Errorf("%q: %v", user, got)
		}
	}
}

func TestDelayedReturnIsClosed(t *testing.T) {
	o := newOwner(t)
	first := o.begin()
	late, p := first.back(), first.back()
	o.service.say("one")
	p.send("~C$ 2 1")
	late.send("~C$ 1 0")
	late.want()
	o.service.say("two")
	p.want("~C$ 0", "two")
}

func TestSilentCandidateIsAborted(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	silent := p.back()
	if o.loop.Advance(proofTimeout); !silent.Aborted || p.Aborted {
		t.Errorf("aborted: the candidate %v, the client %v", silent.Aborted, p.Aborted)
	}
}

func TestCloseFrameEndsOnlyASessionThatTheClientMayNotKnow(t *testing.T) {
	o := newOwner(t)
	o.begin().sayClose(wsproto.CodeNormal)
	if o.loop.Settle(); o.service.closed != 0 {
		t.Fatal("a Close frame has ended the session")
	}
	if o.loop.Advance(testGrace); o.service.closed != wsproto.CodeAbnormal || o.options.Stats.Expired.Load() != 1 {
		t.Fatalf("after the grace period the service has %d", o.service.closed)
	}
	o.service.closed = 0
	o.open().sayClose(4001)
	if o.loop.Settle(); o.service.closed != 4001 {
		t.Errorf("the service has %d", o.service.closed)
	}
	o.wantNothingLeft()
}

func TestBackendsCloseFollowsItsLastMessage(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	p.cut()
	o.service.say("last")
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Len: 4, Data: []byte("half")})
	p.socket.Close(4002, "done")
	p = p.back()
	p.send("~C$ 1 0")
	p.want("~C$ 00", "last", "~E$ 4002 done")
	p.send("~A$ 2")
	if p.want(); p.closeCode != 4002 || o.Len() != 0 {
		t.Errorf("close code %d, %d sessions", p.closeCode, o.Len())
	}
	o.wantNothingLeft()
}

func TestRevokedClientLearnsWhyAndDeliversNothing(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	p.socket.Pause()
	p.send("held")
	p.cut()
	session.Revoke(p.socket, session.ByLogin, wsproto.CodePolicyViolation, "login expired")
	p.socket.Resume()
	p = p.back()
	p.send("~C$ 1 0")
	if p.want("~Xword 1008 "); len(o.service.got) > 0 || o.service.closed != wsproto.CodePolicyViolation {
		t.Errorf("the service got %q and %d", o.service.got, o.service.closed)
	}
	o.wantNothingLeft()
}

func TestFaultsOfTheClientEndTheSession(t *testing.T) {
	half := strings.Repeat("x", testWindow/2)
	for name, c := range map[string]struct {
		messages []string
		code     wsproto.Code
	}{
		"window":       {[]string{half, half}, wsproto.CodePolicyViolation},
		"count":        {[]string{"~A$ 1"}, wsproto.CodeProtocolError},
		"letter":       {[]string{"~Z$ 0"}, wsproto.CodeProtocolError},
		"message size": {[]string{strings.Repeat("x", 2<<20)}, wsproto.CodeTooBig},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			p := o.begin()
			p.socket.Pause()
			p.send(c.messages...)
			if p.read(p.Out.Len()); p.closeCode != c.code || o.service.closed != c.code {
				t.Errorf("the client has %d, the service %d, want %d", p.closeCode, o.service.closed, c.code)
			}
			o.wantNothingLeft()
		})
	}
}

func TestClientThatHasNotSeenTheGreetingGetsBackpressure(t *testing.T) {
	o := newOwner(t)
	p := o.open()
	p.socket.Pause()
	message := strings.Repeat("x", testWindow/2)
	p.send(message, message, message)
	for range 20 { // a backend that writes before it reads
		o.service.say(message)
	}
	if n := len(p.read(p.Out.Len())); !p.Paused || n != 20 || p.socket.out.Len() > 2*testWindow {
		t.Fatalf("paused %v; the client got %d messages, and %d bytes are kept", p.Paused, n, p.socket.out.Len())
	}
	p.socket.Resume()
	if o.loop.Settle(); p.Paused || len(o.service.got) != 3 {
		t.Errorf("paused %v; the service got %d messages", p.Paused, len(o.service.got))
	}
}

func TestLinkIsReadAgainWhenTheServiceCloses(t *testing.T) {
	o := newOwner(t)
	p := o.open()
	p.socket.Pause()
	message := strings.Repeat("x", testWindow/2)
	if p.send(message, message, message); !p.Paused {
		t.Fatal("the link is read beyond the window")
	}
	if p.socket.Close(wsproto.CodeServiceRestart, ""); p.Paused {
		t.Error("the link stays paused, so neither the client's answer nor its FIN is seen")
	}
}

func TestMessageAboveTheWindowIsNotKept(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	chunk := make([]byte, testWindow)
	for i := range int64(10) {
		o.service.send(wsproto.Frame{Op: wsproto.OpBinary, Fin: true, Len: 10 * testWindow, Off: i * testWindow, Data: chunk})
	}
	if o.service.isPaused || o.budget.used != 0 || len(p.read(p.Out.Len())) != 1 {
		t.Fatalf("paused %v, %d bytes kept", o.service.isPaused, o.budget.used)
	}
	p = p.back()
	p.send("~C$ 1 0")
	p.want("~Xword 1006 session lost")
	o.wantNothingLeft()
}

func TestIdleSocketKeepsNoBuffer(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	o.service.say("one")
	p.send("a", "~A$ 1")
	o.loop.Advance(5 * time.Second)
	if p.want("one", "~A$ 1"); o.budget.used != 0 {
		t.Errorf("%d bytes are kept", o.budget.used)
	}
	if size := unsafe.Sizeof(Socket{}); size > 240 {
		t.Errorf("a socket takes %d bytes, which with its place in the table is more than 300", size)
	}
}

func TestLongestAbsentSessionIsEvictedFirst(t *testing.T) {
	first := newOwner(t)
	loops := []*owner{first, newLoopOf(t, first.registry, 1)}
	first.budget.limit = 16 * testWindow
	idle := first.begin()
	idle.cut()
	var sockets []*Socket
	for i := range 20 {
		o := loops[i%2]
		o.route.Service = new(service)
		p := o.begin()
		p.cut()
		p.socket.SendFrame(new(textFrame(make([]byte, testWindow-100))))
		if sockets = append(sockets, p.socket); o.budget.used > o.budget.limit {
			t.Fatalf("%d bytes are kept, above the budget of %d", o.budget.used, o.budget.limit)
		}
		for range 2 {
			loops[0].loop.Settle()
			loops[1].loop.Settle()
		}
	}
	for i, s := range sockets {
		if isEvicted := s.State == session.StateEnded; isEvicted != (i < 8) {
			t.Errorf("session %d: evicted %v", i, isEvicted)
		}
	}
	if idle.socket.State != session.StateOpen {
		t.Error("a session that holds no memory was evicted")
	}
}
