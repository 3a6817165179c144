package proxy

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

const goingAwayClose = "\x03\xe9"

// connectedSender returns a WebSocket client whose one message has reached a WebSocket backend.
func connectedSender(t *testing.T) (r *rig, client *websocket.Conn, near, far frameWire) {
	r = newWebSocketRig(t)
	client, near = acceptSender(t, r, session.Options{})
	far = frameWire{r.last(1), t, false}
	far.acceptHandshake()
	far.want("text:x")
	return r, client, near, far
}

// The backend's own Close frame may wait behind its unread messages, and 1000 would confirm them.
func TestPausedBackendOfARemovedClientGetsNoConfirmation(t *testing.T) {
	r, client, near, far := connectedSender(t)
	near.Full = true
	far.send(wsproto.OpText, "fills the client's queue")
	r.w.Kill(client, wsproto.CodeNormal)
	near.send(wsproto.OpClose, normalClose)
	far.want("close:" + goingAwayClose)
}

func TestTCPClientLearnsHowItsWebSocketBackendAnswers(t *testing.T) {
	for name, tt := range map[string]struct {
		answer  func(far frameWire)
		isReset bool
	}{
		"an echo":        {func(far frameWire) { far.send(wsproto.OpClose, normalClose) }, false},
		"another code":   {func(far frameWire) { far.send(wsproto.OpClose, ownClose) }, false},
		"a server error": {func(far frameWire) { far.send(wsproto.OpClose, "\x03\xf3") }, true},
		"a reset":        {func(far frameWire) { far.Handler.Closed(syscall.ECONNRESET) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newWebSocketRig(t)
			near, far := r.acceptTCP("request"), frameWire{r.last(1), t, false}
			far.acceptHandshake()
			near.Handler.EOF()
			far.send(wsproto.OpText, "reply")
			if near.Closed || near.Text() != "reply" {
				t.Fatalf("before the answer: closed %v, got %q", near.Closed, near.Text())
			}
			tt.answer(far)
			if !near.Closed || near.Resets != tt.isReset {
				t.Errorf("closed %v; reset %v, want %v", near.Closed, near.Resets, tt.isReset)
			}
		})
	}
}

func TestBackendWaitsForItsTCPClient(t *testing.T) {
	r := newWebSocketRig(t)
	near, far := r.acceptTCP(""), frameWire{r.last(1), t, false}
	far.acceptHandshake()
	far.send(wsproto.OpText, "last")
	far.send(wsproto.OpClose, ownClose)
	near.Says("the rest of an upload")
	if got := far.take(); !near.SaidAll || len(got) != 1 || !strings.HasSuffix(got[0], "upload") {
		t.Fatalf("the client has a FIN: %v; the backend got %q", near.SaidAll, got)
	}
	near.Handler.EOF()
	far.want("close:" + ownClose)
}

// lookFor lets time pass, and fires the timer of c in each second.
func (r *rig) lookFor(d time.Duration, c *looptest.Conn) {
	for range d / time.Second {
		r.l.Advance(time.Second)
		c.Handler.Timeout()
	}
}

func TestTCPBackendKeepsItsConnectionWhileItWorks(t *testing.T) {
	r := newRig(t, Options{})
	c, far := r.joined()
	c.text("request")
	c.ends(wsproto.CodeNormal)
	var now time.Duration
	for _, step := range []struct {
		at                  time.Duration
		isAwaited, isClosed bool
	}{{14 * time.Second, true, false}, {16 * time.Second, false, false}, {44 * time.Second, false, false}, {46 * time.Second, false, true}} {
		r.lookFor(step.at-now, far)
		now = step.at
		isAwaited := session.AwaitsBackend(far.Handler)
		if !far.SaidAll || far.Closed != step.isClosed || isAwaited != step.isAwaited {
			t.Errorf("after %v: FIN %v, closed %v, awaited by a shutdown %v", now, far.SaidAll, far.Closed, isAwaited)
		}
	}
}

func TestStopWaitsForHeldMessages(t *testing.T) {
	r := newRig(t, Options{})
	c := r.open("")
	c.text("last words")
	c.ends(wsproto.CodeGoingAway)
	held := r.w.Holding()
	r.last(1).Connect()
	if held != 1 || r.w.Holding() != 0 {
		t.Errorf("%d pairs hold messages during the dial, and %d afterwards; want 1 and 0", held, r.w.Holding())
	}
}

func TestDrainWaitsForATransferAndResetsItAtTheDeadline(t *testing.T) {
	r := newRig(t, Options{})
	near, far := r.acceptTCP(""), r.last(1)
	far.Connect()
	far.Full = true
	near.Says("an upload")
	r.w.CloseSome(1, wsproto.CodeGoingAway)
	r.l.Settle()
	if near.SaidAll || near.Closed {
		t.Fatal("the client is closed in the middle of its upload")
	}
	for c := range r.w.All() {
		session.CloseNow(c, wsproto.CodeGoingAway)
	}
	near.Handler.Closed(nil)
	for name, conn := range map[string]*looptest.Conn{"client": near, "backend": far} {
		if !conn.Closed || !conn.Resets {
			t.Errorf("the %s: closed %v, reset %v", name, conn.Closed, conn.Resets)
		}
	}
}

func TestBackendIsNotConfirmedWhatADrainHasDiscarded(t *testing.T) {
	_, client, near, far := connectedSender(t)
	client.Drain(wsproto.CodeGoingAway)
	near.want("close:" + goingAwayClose)
	far.send(wsproto.OpText, "too late")
	far.send(wsproto.OpClose, ownClose)
	near.send(wsproto.OpClose, normalClose)
	if far.want(signOfLife); !far.Closed {
		t.Error("the backend stays connected")
	}
}

func TestKickOfAnotherGatewayIsNoAnswer(t *testing.T) {
	_, _, near, far := connectedSender(t)
	near.send(wsproto.OpClose, ownClose)
	far.send(wsproto.OpClose, normalClose+session.KickReason)
	near.want("close:" + normalClose + session.KickReason)
}

func TestKickLetsTheFrameUnderWayEnd(t *testing.T) {
	r, client, near, far := connectedSender(t)
	payload := strings.Repeat("x", 200<<10)
	frame := string(wsproto.AppendFrame(nil, wsproto.OpText, []byte(payload)))
	far.Says(frame[:1000])
	r.w.Kill(client, wsproto.CodeNormal)
	near.send(wsproto.OpText, "discarded")
	far.Says(frame[1000:])
	near.want("text:"+payload, "close:"+normalClose+session.KickReason)
	far.want()
}

func TestPingsThatWaitedBehindAPauseAreNoFlood(t *testing.T) {
	_, _, near, far := connectedSender(t)
	far.Full = true
	near.send(wsproto.OpText, "x")
	far.Drain()
	for range 2 * websocket.MaxControlRate {
		near.send(wsproto.OpPing, "")
	}
	if near.Closed {
		t.Error("the client is closed")
	}
}

func TestBackendWhoseCloseCrossesADrainIsToldOfTheDrain(t *testing.T) {
	r, _, near, far := connectedSender(t)
	r.w.CloseSome(1, wsproto.CodeGoingAway)
	r.l.Settle()
	near.want("close:" + goingAwayClose)
	far.send(wsproto.OpText, "too late")
	far.send(wsproto.OpClose, ownClose)
	near.send(wsproto.OpClose, normalClose) // as an answer without a code is passed on
	far.want("close:" + goingAwayClose)
}

func TestFailureOfABackendPassesASecondGateway(t *testing.T) {
	const failurePong, backendLost = "kzfast failure", "\x03\xf4back end lost"
	for agent, want := range map[string][]string{
		http1.Agent: {"pong:" + failurePong, "close:" + backendLost},
		"curl/8":    {"close:" + backendLost},
	} {
		connect := func(t *testing.T) (near, far frameWire) {
			r := newWebSocketRig(t)
			near = frameWire{new(looptest.Conn), t, true}
			request := session.Request{Fields: []http1.Field{{Name: []byte("User-Agent"), Value: []byte(agent)}}}
			websocket.Accept(r.w, near.Conn, &session.Route{Service: r.s}, &session.Upgrade{Request: request})
			far = frameWire{r.last(1), t, false}
			far.acceptHandshake()
			return near, far
		}
		t.Run("the inner gateway tells "+agent, func(t *testing.T) {
			near, far := connect(t)
			far.Handler.Closed(syscall.ECONNRESET)
			near.want(want...)
		})
		t.Run("a gateway in between tells "+agent, func(t *testing.T) {
			near, far := connect(t)
			far.send(wsproto.OpPong, failurePong)
			far.send(wsproto.OpClose, backendLost)
			near.want(want...)
		})
	}
	for name, isMarked := range map[string]bool{"a marked loss is a reset": true, "any other is a FIN": false} {
		t.Run(name, func(t *testing.T) {
			r := newWebSocketRig(t)
			near, far := r.acceptTCP("request"), frameWire{r.last(1), t, false}
			if far.acceptHandshake(); isMarked {
				far.send(wsproto.OpPong, failurePong)
			}
			if far.send(wsproto.OpClose, backendLost); near.Resets != isMarked || !near.Resets && !near.SaidAll {
				t.Errorf("reset %v, FIN %v", near.Resets, near.SaidAll)
			}
		})
	}
}

// A resumable client, or one that reads slowly, stays for a while after its confirmation.
func TestBackendOfAConfirmedClientSurvivesAnUpgrade(t *testing.T) {
	o := Options{Targets: []Target{{URI: "tcp://backend:1", Addrs: addrs(backEnd)}}}
	r := newRig(t, o)
	c, far := r.joined()
	p := c.recv.(*pair)
	c.text("first")
	c.text("second")
	p.teardown().up = direction{ending, closeFrame{code: wsproto.CodeNormal}}
	p.teardown().closeBackend()
	r.lookFor(time.Second, far)
	_, pass := r.reload(o, c)
	if len(pass.Conns) != 1 {
		t.Fatal("the backend has lost its connection")
	}
	if c.ends(wsproto.CodeNormal); pass.Conns[0].Closed {
		t.Error("the backend gets no time for its messages")
	}
}
