package resume

import (
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

// revokeInsideFrame removes a client that has half of a frame.
func revokeInsideFrame(o *owner) *peer {
	p := o.begin()
	p.socket.recv = forwarder{o.service}
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: 8, Data: []byte("half")})
	p.socket.Revoke(wsproto.CodePolicyViolation, "")
	return p
}

func TestRevokedClientGetsItsCodeBehindTheFrameUnderWay(t *testing.T) {
	o := newOwner(t)
	p := revokeInsideFrame(o)
	p.send("refused", "~E$ 1000 ")
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: 8, Off: 4, Data: []byte("rest")})
	o.service.say("secret")
	p.want("halfrest", "~X$ 1008 ")
	if o.loop.Settle(); len(o.service.got) > 0 || o.service.closed != wsproto.CodePolicyViolation {
		t.Errorf("the service got %q and %d", o.service.got, o.service.closed)
	}
	o.wantNothingLeft()
}

func TestRevokedClientThatHasClosedGetsItsCodeToo(t *testing.T) {
	o := newOwner(t)
	p := o.beginAndClose()
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: 8, Data: []byte("half")})
	p.socket.Revoke(wsproto.CodePolicyViolation, "")
	o.service.send(wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: 8, Off: 4, Data: []byte("rest")})
	p.want("halfrest", "~X$ 1008 ")
}

func TestRevokedSessionEndsWithoutTheRestOfItsFrame(t *testing.T) {
	for name, event := range map[string]func(*peer){
		"the client returns":     func(*peer) {},
		"the connection is lost": func(p *peer) { p.cut() },
		"the backend is lost":    func(p *peer) { p.socket.Close(wsproto.CodeInternalError, "") },
		"the client reads on":    func(p *peer) { p.socket.Abort(); p.owner.loop.Advance(lateResumeTime) },
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwner(t)
			p := revokeInsideFrame(o)
			if event(p); o.Len() != 1 {
				t.Fatal("a return would not find the session")
			}
			p = p.back()
			p.send("~C$ 1 0")
			p.want("~Xword 1008 ")
			o.wantNothingLeft()
		})
	}
	o := newOwner(t)
	revokeInsideFrame(o)
	o.wantNothingLeft() // the backend has stalled
}

func TestRevocationAheadOfTheLastMessagesIsALoss(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	o.service.say("last")
	p.socket.CloseWrite(wsproto.CodeNormal, "")
	if p.socket.Revoke(wsproto.CodeNormal, ""); !p.socket.IsIncomplete() {
		t.Error("the backend would get a confirmation")
	}
}

func TestCloseFrameOfARelayDoesNotHideAKick(t *testing.T) {
	o := newOwner(t)
	p := o.begin()
	p.socket.Revoke(wsproto.CodeNormal, "")
	if p.sayClose(wsproto.CodeNormal); o.Len() != 1 {
		t.Error("a return would not find the session")
	}
	o.wantNothingLeft()
}
