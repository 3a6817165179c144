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
