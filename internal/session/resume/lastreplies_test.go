package resume

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/testutil/sessiontest"
	"github.com/kzfast/kzfast/wsproto"
)

// A forwarder is a service whose backend takes part in the closing handshake.
type forwarder struct{ *service }

func (forwarder) Pair() session.Pair { return closingPair{} }

type closingPair struct{ sessiontest.Idle }

func (closingPair) ForwardClose(session.Channel, wsproto.Code, []byte) bool { return true }

func (o *owner) beginAndClose() *peer {
	p := o.begin()
	p.socket.recv = forwarder{o.service}
	p.send("request", "~E$ 4000 bye", "too late")
	p.want("~A$ 2")
	return p
}

func TestLastRepliesPrecedeTheCloseFrame(t *testing.T) {
	o := newOwner(t)
	p, large := o.beginAndClose(), strings.Repeat("x", testWindow)
	o.service.say(large, "beyond the window")
	p.socket.Confirm("")
	if p.want(large, "beyond the window"); p.closeCode != 4000 || len(o.service.got) != 1 {
		t.Errorf("close code %d; the service got %q", p.closeCode, o.service.got)
	}
	o.wantNothingLeft()
}

func TestLastRepliesFollowACloseBeforeTheGreeting(t *testing.T) {
	o := newOwner(t)
	p, large := o.open(), strings.Repeat("x", testWindow)
	p.socket.recv = forwarder{o.service}
	p.send("request")
	p.Handler.Data(wsproto.AppendMaskedClose(nil, 4000, nil, [4]byte{}))
	o.service.say(large, "beyond the window")
	o.loop.Advance(ackDelay)
	p.want(large, "beyond the window", "~A$ 1")
	p.socket.Confirm("")
	if p.want(); p.closeCode != 4000 || !p.Closed || o.Len() != 0 {
		t.Errorf("close code %d, closed %v, %d sessions", p.closeCode, p.Closed, o.Len())
	}
	o.wantNothingLeft()
}

func TestClientThatHasClosedIsNotWaitedFor(t *testing.T) {
	o := newOwner(t)
	p := o.beginAndClose()
	p.cut()
	if o.loop.Settle(); o.service.closed != 4000 || p.socket.State != session.StateEnded {
		t.Errorf("the service has %d", o.service.closed)
	}
	p = p.back()
	p.send("~C$ 1 0")
	p.want("~Xword 1006 session lost")
	o.wantNothingLeft()
}

func TestAnswerThatConfirmsNothingIsAnX(t *testing.T) {
	for _, code := range []wsproto.Code{wsproto.CodeInternalError, wsproto.CodeAbnormal, 4001} {
		o := newOwner(t)
		p, large := o.beginAndClose(), strings.Repeat("x", testWindow)
		o.service.say(large, "beyond the window")
		p.socket.Close(code, "why")
		p.want(large, "beyond the window", fmt.Sprintf("~X$ %d why", uint16(code)))
		o.wantNothingLeft()
	}
}

func TestFailureBetweenFragmentsSendsNoCloseFrame(t *testing.T) {
	o := newOwner(t)
	p := o.beginAndClose()
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Len: 4, Data: []byte("half")})
	p.socket.Close(wsproto.CodeAbnormal, "")
	if p.read(p.Out.Len()); p.closeCode != 0 || !p.Closed {
		t.Errorf("close code %d, closed %v", p.closeCode, p.Closed)
	}
}

func TestOversizedMessageIsReportedAtItsHeader(t *testing.T) {
	p := newOwner(t).begin()
	p.Handler.Data(wsproto.AppendMaskedHeader(nil, wsproto.OpBinary, true, false, 34e6, [4]byte{}))
	p.want("~X$ 1009 ")
}

// A client that closes before it has answered the greeting acknowledges nothing, so it must not wait for the window.
func TestCloseBeforeTheGreetingOpensAFullWindow(t *testing.T) {
	for name, isPaused := range map[string]bool{"the service reads": false, "the service is paused": true} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			p, large := o.open(), strings.Repeat("x", testWindow)
			p.socket.recv = forwarder{o.service}
			o.service.say(large, "beyond the window")
			p.want(large)
			if isPaused {
				p.socket.Pause()
			}
			p.Handler.Data(wsproto.AppendMaskedClose(nil, 4000, nil, [4]byte{}))
			p.want("beyond the window")
			if o.service.isPaused {
				t.Error("the backend is not read, so its Close frame cannot arrive")
			}
		})
	}
}

func TestReturnThatHasMissedTheLastRepliesIsNoCleanEnd(t *testing.T) {
	for proof, want := range map[string]string{"~C$ 1 0": "~Xword 1006 session lost", "~C$ 1 1": "~Xword 4000 "} {
		o := newOwner(t)
		p := o.beginAndClose()
		o.service.say("reply")
		p.socket.Confirm("")
		p.cut()
		p = p.back()
		p.send(proof)
		p.want(want)
	}
}
