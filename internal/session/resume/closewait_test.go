package resume

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// An awaitingForwarder is a service whose backend has closed, and waits for the client's answer.
type awaitingForwarder struct{ forwarder }

func (awaitingForwarder) Pair() session.Pair { return awaitingPair{} }

type awaitingPair struct{ closingPair }

func (awaitingPair) IsAwaited(session.Channel) bool { return true }

func TestServiceWaitsForASilentClientAsWithoutASession(t *testing.T) {
	const timeout, code = 5 * time.Second, wsproto.CodeServiceRestart
	for name, tt := range map[string]struct {
		prepare  func(*owner, *peer)
		want     time.Duration
		wantCode wsproto.Code
	}{
		"a drain":               {func(*owner, *peer) {}, timeout, code},
		"a drain and a message": {func(o *owner, _ *peer) { o.service.say("last") }, timeout, code},
		"the backend's close with an unconfirmed message": {func(o *owner, p *peer) {
			p.socket.recv = awaitingForwarder{forwarder{o.service}}
			o.service.say("last")
		}, timeout, wsproto.CodeAbnormal},
		"a slow upload": {func(o *owner, p *peer) {
			frame := masked(strings.Repeat("x", 1992))
			for i, chunk := range slices.Collect(slices.Chunk(frame, 100)) {
				o.loop.After(time.Duration(i)*time.Second, func() { p.Handler.Data(chunk) })
			}
		}, 18*time.Second + timeout, code},
		"the service is paused": {func(o *owner, p *peer) {
			p.socket.Pause()
			o.loop.After(20*time.Second, p.socket.Resume)
		}, 20*time.Second + timeout, code},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			o.w.CloseTimeout = timeout
			p := o.begin()
			tt.prepare(o, p)
			p.socket.CloseWrite(code, "")
			var waited time.Duration
			for ; o.service.closed == 0 && waited < time.Hour; waited += time.Second {
				o.loop.Advance(time.Second)
				o.loop.Settle()
			}
			if (waited-tt.want).Abs() > time.Second || o.service.closed != tt.wantCode {
				t.Errorf("the service got %d after %v, want %d after %v", o.service.closed, waited, tt.wantCode, tt.want)
			}
			if p.socket.State != session.StateClosing {
				t.Error("the session has ended before its grace period")
			}
			p.cut()
			o.wantNothingLeft()
		})
	}
}

func TestClosingSessionWaitsForAClientThatStillReads(t *testing.T) {
	const usual = testGrace + noticeTime
	for name, tt := range map[string]struct {
		messages []string
		isHeard  bool
		want     time.Duration
	}{
		"a long message":   {[]string{"long"}, true, usual + maxExtensions*noticeTime},
		"a silent client":  {[]string{"long"}, false, usual},
		"only the E waits": {nil, true, usual},
	} {
		o := newOwner(t)
		p := o.begin()
		o.service.say(tt.messages...)
		p.socket.Close(wsproto.CodeNormal, "")
		var waited time.Duration
		for ; o.Len() > 0 && waited < time.Hour; waited += time.Second {
			if tt.isHeard {
				p.send("~A$ 0")
			}
			o.loop.Advance(time.Second)
		}
		if waited != tt.want {
			t.Errorf("%s: the session has stayed for %v, want %v", name, waited, tt.want)
		}
	}
}

// An answeredPair is a session whose backend waits for the client until the gateway answers in the client's place.
type answeredPair struct {
	closingPair
	isAnswered bool
}

func (p *answeredPair) IsAwaited(session.Channel) bool { return !p.isAnswered }
func (p *answeredPair) AnswerCloseFor(session.Channel) { p.isAnswered = true }

type pairedService struct {
	*service
	pair session.Pair
}

func (s pairedService) Pair() session.Pair { return s.pair }

func TestClientLearnsWhichMessagesTheGatewayHasRefused(t *testing.T) {
	const timeout = 5 * time.Second
	for name, tt := range map[string]struct {
		pair session.Pair
		wait time.Duration
	}{
		"the close timeout":               {nil, timeout + time.Second},
		"an answer in the client's place": {new(answeredPair), 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			o.w.CloseTimeout = timeout
			p := o.begin()
			p.socket.recv = pairedService{o.service, tt.pair}
			p.send("in time")
			p.socket.CloseWrite(wsproto.CodeNormal, "")
			p.want("~A$ 1", "~E$ 1000 ")
			for range tt.wait / time.Second {
				o.loop.Advance(time.Second)
			}
			p.want("~A$ 01")
			p.send("too late", "~Q$ 0")
			p.want("~A$ 01")
			p = p.back()
			p.send("~C$ 1 0")
			if p.want("~C$ 01", "~E$ 1000 "); !slices.Equal(o.service.got, []string{"in time"}) {
				t.Errorf("the service got %q", o.service.got)
			}
		})
	}
}

// A direct connection would lose the message too, and end cleanly.
func TestMessageToABackendThatHasLeftIsNotRefused(t *testing.T) {
	p := newOwner(t).begin()
	p.socket.CloseWrite(wsproto.CodeNormal, "")
	p.socket.Close(wsproto.CodeNormal, "")
	p.send("crosses the close", "~Q$ 0")
	p.want("~E$ 1000 ", "~A$ 1")
}

func TestEveryDroppedMessageIsAcknowledgedOrRefused(t *testing.T) {
	t.Run("a backlog", func(t *testing.T) {
		p := newOwner(t).begin()
		p.socket.Pause()
		p.send("held")
		p.socket.Close(wsproto.CodeNormal, "")
		p.want("~A$ 00", "~E$ 1000 ")
	})
	t.Run("a message under way", func(t *testing.T) {
		p := newOwner(t).begin()
		p.Handler.Data(wsproto.AppendMaskedHeader(nil, wsproto.OpBinary, false, false, 0, [4]byte{}))
		p.socket.Close(wsproto.CodeNormal, "")
		p.Handler.Data(wsproto.AppendMaskedHeader(nil, wsproto.OpContinuation, true, false, 0, [4]byte{}))
		p.send("next", "~Q$ 0")
		p.want("~A$ 1", "~E$ 1000 ", "~A$ 2")
	})
}

func TestCongestedServiceGetsTheMessagesAheadOfTheAnswer(t *testing.T) {
	o := newOwner(t)
	o.w.CloseTimeout = 5 * time.Second
	p := o.begin()
	p.socket.Pause()
	p.socket.CloseWrite(wsproto.CodeNormal, "")
	p.send("held", "~Q$ 0")
	for range 2 * (testGrace + noticeTime) / time.Second {
		o.loop.Advance(time.Second)
	}
	p.socket.Resume()
	o.loop.Settle()
	p.want("~E$ 1000 ", "~A$ 0", "~A$ 1")
	if p.send("~A$ 1"); !slices.Equal(o.service.got, []string{"held"}) || o.service.closed != wsproto.CodeNormal {
		t.Errorf("the service got %q and %d", o.service.got, o.service.closed)
	}
}
